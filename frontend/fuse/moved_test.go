package fuse_test

import (
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"golang.org/x/sys/unix"
)

// TestOneWorkerTakesAJob: programs on two nodes claim jobs by renaming them to the same name, and
// only one of them is told that it has got it.
func TestOneWorkerTakesAJob(t *testing.T) {
	d := serve(t, 2)
	const jobs = 200
	for _, dir := range []string{"todo", "doing"} {
		if err := os.Mkdir(filepath.Join(d.paths[0], dir), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	var got [2][jobs]bool
	for round := range 2 { // the second time the kernels know the names that jobs get
		for n := range jobs {
			if err := os.WriteFile(filepath.Join(d.paths[0], "todo", fmt.Sprint(n)), []byte("work"), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		var workers sync.WaitGroup
		for w, path := range d.paths {
			workers.Go(func() {
				if _, err := os.ReadDir(filepath.Join(path, "todo")); err != nil {
					t.Error(err)
				}
				for n := range jobs {
					name := fmt.Sprint(n)
					err := unix.Rename(filepath.Join(path, "todo", name), filepath.Join(path, "doing", name))
					if got[w][n] = err == nil; err != nil && err != unix.ENOENT {
						t.Errorf("round %d, job %d: %v", round, n, err)
					}
				}
			})
		}
		workers.Wait()
		both, none := 0, 0
		for n := range jobs {
			switch {
			case got[0][n] && got[1][n]:
				both++
			case !got[0][n] && !got[1][n]:
				none++
			}
			for _, path := range d.paths {
				if _, err := os.ReadFile(filepath.Join(path, "doing", fmt.Sprint(n))); err != nil {
					t.Error(err)
				}
			}
			if err := os.Remove(filepath.Join(d.paths[n%2], "doing", fmt.Sprint(n))); err != nil {
				t.Error(err)
			}
		}
		if both+none > 0 {
			t.Errorf("round %d: of %d jobs %d were taken by both workers, %d by none", round, jobs, both, none)
		}
	}
}
