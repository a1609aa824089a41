package isolation

import (
	"io/fs"
	"os"
	"syscall"
	"testing"
)

func TestOnlyTheApplicationReachesItsEnvFile(t *testing.T) {
	dir, uid := t.TempDir()+"/env/shop", uint32(4711)
	if os.Geteuid() != 0 {
		t.Skip("only root gives a directory to another group")
	}
	defer syscall.Umask(syscall.Umask(0o077))
	if err := os.MkdirAll(dir+"/new", 0o755); err != nil { // as Docker does for a missing bind
		t.Fatal(err)
	}
	for _, id := range []string{"old", "new"} {
		texts := map[string][]byte{id: []byte(id), "new": []byte("new")}
		present, _ := os.ReadDir(dir)
		removeStale(dir, present, texts)
		if err := writeDotEnvs(dir, uid, texts); err != nil {
			t.Fatal(err)
		}
	}
	for name, want := range map[string]fs.FileMode{dir + "/..": 0o711, dir: 0o710, dir + "/new": 0o444} {
		info, err := os.Stat(name)
		if err != nil || info.Mode().Perm() != want || name == dir && info.Sys().(*syscall.Stat_t).Gid != uid {
			t.Errorf("%s: %v, %v", name, info, err)
		}
	}
	names, _ := os.ReadDir(dir)
	if text, _ := os.ReadFile(dir + "/new"); string(text) != "new" || len(names) != 1 {
		t.Errorf("%q among %v", text, names)
	}
}
