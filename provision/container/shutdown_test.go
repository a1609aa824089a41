package container

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestTheDaemonOutlastsApplicationsUnlessItsHolderStays(t *testing.T) {
	const never = time.Hour
	for name, c := range map[string]struct{ holder, application, want time.Duration }{
		"nobody has the mount":        {never, 0, 0},
		"only the daemon is replaced": {never, never, signalSpread},
		"the engine stops":            {time.Second, 20 * time.Second, 20 * time.Second},
		"an application goes on":      {time.Second, never, saveDeadline},
		"the holder does not tell":    {0, 20 * time.Second, 20 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			dir, began := t.TempDir(), time.Now()
			holder, cancel := context.WithTimeout(t.Context(), c.holder)
			defer cancel()
			if c.holder > 0 {
				must(t, Stay(holder, dir))
			}
			outlast(dir, func() bool { return time.Since(began) < c.application }, quiet)
			if took := time.Since(began); took != c.want {
				t.Errorf("%s: it has served for %s; want %s", name, took, c.want)
			}
		})
	}
}
