package controller

import (
	"context"
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"
)

func TestAServicesDirectoryIsClosedAfterItsCommandHasDied(t *testing.T) {
	mount := t.TempDir()
	if err := os.Mkdir(mount+"/app", 0o755); err != nil {
		t.Fatal(err)
	}
	play(t, func(c *colony) {
		c.mount = mount
		c.works(app("good"))
		time.Sleep(2 * Watch)
		open := func(dir string) (f *os.File, err error) {
			c.locked(func() {
				if c.entry("services/app").Version != 0 {
					err = syscall.EROFS
				}
			})
			if err != nil {
				return nil, err
			}
			return os.Open(dir)
		}
		w := &Wall{Path: "/app", Owner: uint32(os.Geteuid()), Services: []WalledService{{}}}
		ctx, cancel := context.WithTimeout(c.Context(), time.Second)
		defer cancel()
		if err := c.client().Close(ctx, w, open, nil); !strings.Contains(fmt.Sprint(err), "The colony goes on") {
			c.Fatal(err)
		}
		if err := c.client().Resume(c.Context(), "/app", map[string]Script{CloseKind: CloseScript(open)}); err != nil {
			c.Fatal(err)
		}
		c.settles("good")
		if info, err := os.Stat(mount + "/app"); err != nil || info.Mode().Perm() != WallMode {
			c.Errorf("%v, %v", info.Mode(), err)
		}
	})
}
