package users_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/drive/users"
)

func TestKeysAreRemovedOneByOneAndListedWithoutSecrets(t *testing.T) {
	path := filepath.Join(t.TempDir(), "users")
	first, err1 := users.AddS3Key(path, "anna", users.Scope{})
	second, err2 := users.AddS3Key(path, "anna", users.Scope{})
	others, err3 := users.RemoveKey(path, "otto", second.ID)
	own, err4 := users.RemoveKey(path, "anna", first.ID)
	keys, err5 := users.Keys(path)
	faults, err6 := users.Faults(path)
	if err := errors.Join(err1, err2, err3, err4, err5, err6); err != nil {
		t.Fatal(err)
	}
	if others || !own || len(faults) > 0 || len(keys) != 1 || keys[0].ID != second.ID || keys[0].Secret != "" {
		t.Error(others, own, faults, keys)
	}
}

// Options such as from= would not be obeyed, and a second key would be dropped.
func TestOnlyOnePlainPublicKeyIsTaken(t *testing.T) {
	key := "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAI" + strings.Repeat("B", 43) + " a comment\r\n"
	putty := "---- BEGIN SSH2 PUBLIC KEY ----\r\nComment: \"anna\"\r\n" + strings.Fields(key)[1] + "\r\n---- END SSH2 PUBLIC KEY ----\r\n"
	utf16 := "\xff\xfe" + strings.Join(strings.Split(key, ""), "\x00") + "\x00"
	for text, good := range map[string]bool{key: true, putty: true, utf16: true, "\ufeff" + key: true, "": false, "hello": false, "restrict " + key: false, key + key: false} {
		if _, err := users.AddSSHKey(filepath.Join(t.TempDir(), "users"), "anna", []byte(text)); (err == nil) != good {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func TestAHugeFileIsRefused(t *testing.T) {
	path := filepath.Join(t.TempDir(), "users")
	if err := errors.Join(os.WriteFile(path, nil, 0o600), os.Truncate(path, 90<<20)); err != nil {
		t.Fatal(err)
	}
	if _, err := users.Names(path); err == nil || !strings.Contains(err.Error(), "8 MiB") {
		t.Error(err)
	}
}
