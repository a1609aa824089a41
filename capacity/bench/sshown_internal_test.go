package bench

import (
	"crypto/ed25519"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/knownhosts"
)

func TestHostKeysAreFoundAsOpenSSHFindsThem(t *testing.T) {
	key, err := ssh.NewPublicKey(make(ed25519.PublicKey, ed25519.PublicKeySize))
	if err != nil {
		t.Fatal(err)
	}
	file, text := filepath.Join(t.TempDir(), "known_hosts"), string(ssh.MarshalAuthorizedKey(key))
	if err := os.WriteFile(file, []byte("box "+text+"@cert-authority *.example "+text), 0o600); err != nil {
		t.Fatal(err)
	}
	check, err := knownhosts.New(file)
	if err != nil {
		t.Fatal(err)
	}
	alias := settings{host: "localhost", port: "2200", alias: "box"}
	if got := knownAlgorithms(check, alias.knownAs()); !slices.Equal(got, []string{key.Type()}) {
		t.Errorf("by alias: %v", got)
	}
	if got := knownAlgorithms(check, "a.example:22"); got != nil {
		t.Errorf("certificates are ruled out: %v", got)
	}
}
