package upgrade_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/provision/localcluster"
	"github.com/honeyant/honeyant/test/internal/released"
)

// Version 0.2.0 leaves what cp and ln bring into a directory with the copies that it had. After the
// upgrade it gets those of the directory.
func TestOlderColonyGetsItsMissingCopies(t *testing.T) {
	needOlder(t)
	c := localcluster.Start(t, localcluster.Options{Program: released.Program(t, released.Level2)})
	one := c.Machines[0]
	whole(one)
	at := func(name string) string { return filepath.Join(one.Mount, name) }
	c.Must(errors.Join(os.Mkdir(at("keep"), 0o755), os.Mkdir(at("scratch"), 0o755)))
	one.OK("policy", "set", at("keep"), "copies=3")
	one.OK("policy", "set", at("scratch"), "copies=2")
	const size = 1 << 20
	for _, name := range []string{"scratch/copied", "scratch/linked"} {
		c.Must(os.WriteFile(at(name), contentOf(name, size), 0o644))
	}
	src, err := os.Open(at("scratch/copied"))
	c.Must(err)
	dst, err := os.Create(at("keep/copied"))
	c.Must(err)
	_, err = unix.CopyFileRange(int(src.Fd()), nil, int(dst.Fd()), nil, size, 0)
	c.Must(errors.Join(err, src.Close(), dst.Close(), os.Link(at("scratch/linked"), at("keep/linked"))))

	have := func(copies int) func() error {
		return func() error {
			for _, name := range []string{"keep/copied", "keep/linked"} {
				var r api.WhyReport
				if one.JSON(&r, "why", at(name)); len(r.Chunks) == 0 || len(r.Chunks[0].Replicas) != copies {
					return fmt.Errorf("%s: %+v", name, r.Chunks)
				}
			}
			return nil
		}
	}
	until(one, "the files have two copies", have(2))
	stopAll(c.Machines...)
	startAll(present(t), c.Machines...)
	one.AwaitMount()
	finish(one)
	until(one, "the files have three copies", have(3))
	one.OK("fsck")
}
