package fuse_test

import (
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// Who opens, looks at or changes a name that another program of the same machine replaces finds the
// old file or the new one. If it is removed and made again, the name may be missing in between, and
// nothing else.
func TestReplacedNamesAreThere(t *testing.T) {
	replace := map[string]func(name, next string) error{
		"rename": func(name, next string) error {
			if err := os.WriteFile(next, []byte("x"), 0o644); err != nil {
				return err
			}
			return os.Rename(next, name)
		},
		"unlink": func(name, _ string) error {
			if err := os.WriteFile(name, []byte("x"), 0o644); err != nil {
				return err
			}
			return os.Remove(name)
		},
	}
	use := map[string]func(string) error{
		"open": func(name string) error {
			f, err := os.Open(name)
			if err == nil {
				err = f.Close()
			}
			return err
		},
		"stat":  func(name string) error { return unix.Stat(name, new(unix.Stat_t)) },
		"chmod": func(name string) error { return unix.Chmod(name, 0o600) },
	}
	long := 2 * time.Second
	if testing.Short() {
		long = 300 * time.Millisecond
	}
	for mode, env := range map[string][]string{"journal": nil, "leader": {noLeases}} {
		d := serve(t, 1, env...)
		for how, replace := range replace {
			for what, use := range use {
				t.Run(mode+" "+how+" "+what, func(t *testing.T) {
					dir, err := os.MkdirTemp(d.paths[0], "")
					if err != nil {
						t.Fatal(err)
					}
					name, next := filepath.Join(dir, "v"), filepath.Join(dir, "next")
					if err := os.WriteFile(name, nil, 0o644); err != nil {
						t.Fatal(err)
					}
					var over atomic.Bool
					replaced := make(chan int)
					go func() {
						n := 0
						for ; !over.Load(); n++ {
							if err := replace(name, next); err != nil {
								t.Error(err)
								break
							}
						}
						replaced <- n
					}()
					uses, missing := 0, 0
					for until := time.Now().Add(long); time.Now().Before(until); uses++ {
						switch err := use(name); {
						case os.IsNotExist(err) && how == "unlink":
							missing++
						case err != nil:
							t.Error(err)
						}
					}
					over.Store(true)
					t.Logf("replaced %d times, used %d times, missing %d times", <-replaced, uses, missing)
				})
			}
		}
	}
}
