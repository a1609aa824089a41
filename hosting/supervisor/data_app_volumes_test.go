package supervisor

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/hosting/compose"
)

// withVolumeFiles takes pairs of a volume's path and a file in it.
func withVolumeFiles(t *testing.T, pairs ...[2]string) loneVolumes {
	s := loneVolumes{&Service{Dir: t.TempDir()}}
	for _, pair := range pairs {
		file := filepath.Join(s.Place(loneKey(pair[0])), pair[1])
		check(t, os.MkdirAll(filepath.Dir(file), 0o755))
		check(t, os.WriteFile(file, []byte("kept"), 0o644))
	}
	return s
}

func TestAnInnerVolumeTakesOverTheFiles(t *testing.T) {
	s := withVolumeFiles(t, [2]string{"/data", "up/a"}, [2]string{"/data", "up/x/y/b"}, [2]string{"/data", "own/c"}, [2]string{"/other", "in/d"})
	check(t, os.Symlink("../"+loneKey("/other"), s.Place(loneKey("/data"))+"/link"))
	root, err := os.OpenRoot(s.Dir)
	check(t, err)
	defer root.Close()
	for range 2 {
		check(t, s.splitVolumes(root, []string{"/data/up/x/y", "/data/up/", "/data/link/in", "/data/new", "/data", "/fresh"}))
		for target, name := range map[string]string{"/data/up": "a", "/data/up/x/y": "b", "/data": "own/c", "/other": "in/d"} {
			if !exists(s.Place(loneKey(target)) + "/" + name) {
				t.Errorf("the volume %s lacks %s", target, name)
			}
		}
	}
}

func TestAUsedVolumeIsNotSwappedForAnEmptyOne(t *testing.T) {
	s := withVolumeFiles(t, [2]string{"/data", "rows"}, [2]string{"/var/lib/db", "rows"})
	for change, isRefused := range map[string]bool{
		"/data > /app/data":       true,
		"/data > /data /app/data": false,
		"/data > ":                false,
		"/data > /data/up":        false,
		"/data > /var/lib/db":     false,
		"/var/lib/db > /var/lib":  false,
		"/unused > /app/data":     false,
	} {
		live, next, _ := strings.Cut(change, ">")
		if err := s.checkSwap(strings.Fields(live), strings.Fields(next)); (err != nil) != isRefused {
			t.Errorf("%s: %v", change, err)
		}
	}
}

func TestDroppedVolumesAndTheWorkingDirectoryCountAsCode(t *testing.T) {
	s := withVolumeFiles(t, [2]string{"/dropped", "a"}, [2]string{"/data", "a"})
	var image compose.Image
	image.Config.WorkingDir = "/app/server"
	image.Config.Volumes = map[string]struct{}{"/app/": {}, "/app/server/uploads": {}, "/ap": {}, "data": {}}
	targets, err := s.volumesOverCode(&image)
	if check(t, err); fmt.Sprint(targets) != "[/app /dropped]" {
		t.Errorf("they are %q", targets)
	}
}
