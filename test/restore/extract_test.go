package restore

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/provision/localcluster"
	"github.com/honeyant/honeyant/storage/retention"
)

// awaitKept waits for a kept recovery point that is not older than since. It returns a time after
// that point, and before all later ones.
func awaitKept(t *testing.T, dir string, since time.Time) string {
	for began := time.Now(); time.Since(began) < 4*time.Minute; time.Sleep(100 * time.Millisecond) {
		var s retention.Status
		if api.NewClient(dir).Call(t.Context(), "backup.past", nil, &s) == nil && len(s.Points) > 0 && !s.Points[0].Made.Before(since) {
			at := time.Now().Truncate(time.Second).Add(time.Second) // times are whole seconds
			time.Sleep(time.Until(at.Add(time.Second)))
			return at.Format(time.RFC3339)
		}
	}
	t.Fatal("no recovery point was kept")
	return ""
}

// The far machine runs the command, so it has no metadata of its own.
func TestExtractFromAZone(t *testing.T) {
	notShort(t)
	t.Parallel()
	c := localcluster.Start(t, localcluster.Options{Machines: 2, Prepare: func(m *localcluster.Machine) {
		m.Configure(func(cfg *config.Config) { cfg.FarEvery = 5 * time.Second })
	}})
	near, far := c.Machines[0], c.Machines[1]
	sh := func(script string) {
		t.Helper()
		c.Must(localcluster.Run("sh", "-ec", `cd "$0"; `+script, near.Mount))
	}
	extract := func(code int, says string, args ...string) string {
		t.Helper()
		to := filepath.Join(t.TempDir(), "copy")
		r, err := far.Call(localcluster.CallLimit, append([]string{"backup", "extract", "--to", to}, args...)...)
		if said := strings.Join(strings.Fields(r.Out+r.Errs), " "); err != nil || r.Code != code || !strings.Contains(said, says) {
			t.Errorf("%q: exit code %d, %v: %s", args, r.Code, err, said)
		}
		return to
	}
	extract(2, "no bucket and no far zone", "/", "--at", "now")

	sh(`mkdir d; seq 400000 >d/f; sync d/f`)
	want, err := os.ReadFile(near.Mount + "/d/f")
	c.Must(err)
	near.OK("snapshot", "create", near.Mount, "--name", "early")
	near.OK("node", "label", far.Name, "--zone", "away")
	near.OK("policy", "set", near.Mount, "far=away")
	at := awaitKept(t, near.Dir, time.Time{})
	near.OK("snapshot", "rm", "early", "--yes")
	sh(`echo new >d/f; sync d/f`)
	changed := time.Now().Truncate(time.Second)
	near.OK("backup", "now")
	awaitKept(t, near.Dir, changed)

	for _, e := range []struct{ path, at, file, want string }{
		{far.Mount + "/d", at, "f", string(want)},
		{"/.snapshots/early", at, "d/f", string(want)},
		{"/d/f", "now", "f", "new\n"},
	} {
		got, err := os.ReadFile(filepath.Join(extract(0, "1 files", e.path, "--at", e.at), e.file))
		if string(got) != e.want {
			t.Errorf("%s at %s has %d bytes, want %d; %v", e.path, e.at, len(got), len(e.want), err)
		}
	}
	extract(0, `"made"`, "/", "--at", at, "--place", "Away", "--json")
	extract(1, "the oldest is of", "/d", "--at", "3d")
	extract(1, "has no /none", "/none", "--at", at)
	extract(2, "--place: zone:away", "/d", "--at", at, "--place", "home")
	extract(2, "is not empty", "/d", "--at", at, "--to", far.Mount)
	extract(2, "are required", "/d")
}
