package release

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestAnUnpackedReleaseIsWholeAndSharesItsUnchangedFiles(t *testing.T) {
	r, local := newRig(t), t.TempDir()
	r.UID = uint32(os.Geteuid())
	unpack := func(name string, all files, base Unpacked, modified time.Time) Unpacked {
		to := Unpacked{Dir: filepath.Join(local, name), Files: r.keep(r.list(all))}
		r.ok(r.Unpack(t.Context(), to, base, modified))
		root, err := os.OpenRoot(to.Dir)
		r.ok(err)
		defer root.Close()
		(&rig{T: t, Tree: &Tree{Dir: root}}).has(all)
		return to
	}
	early, late := time.Unix(1000, 0), time.Unix(2000, 0)
	first := unpack("1", files{"a/same": "1", "changed": "1", "gone": "1", "link": "->a", "empty": "/"}, Unpacked{}, early)
	second := unpack("2", files{"a/same": "1", "changed": "2", "link/new": "2"}, first, late)
	for name, want := range map[string]time.Time{"a/same": early, "changed": late} {
		info, err := os.Stat(filepath.Join(second.Dir, name))
		if err != nil || !info.ModTime().Equal(want) {
			t.Errorf("%s: %v, %v; want the time %s", name, info, err, want)
		}
	}
	r.ok(os.RemoveAll(second.Dir)) // as a runner prunes it
	unpack("3", files{"a/same": "1"}, second, late)
}

func TestADamagedStoreUnpacksNothing(t *testing.T) {
	r, local := newRig(t), t.TempDir()
	r.UID = uint32(os.Geteuid())
	m := r.list(files{"app.py": "right"})
	r.ok(r.Store.WriteFile(m.Entries[0].Sum, []byte("wrong"), 0o600))
	err := r.Unpack(t.Context(), Unpacked{Dir: local + "/1", Files: r.keep(m)}, Unpacked{}, time.Now())
	if left, _ := os.ReadDir(local); err == nil || len(left) > 0 {
		t.Errorf("it has left %v: %v", left, err)
	}
}
