package convert

import (
	"context"
	"encoding/json"
	"os"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/internal/fsutil/fstest"
)

// withAdditions lets a machine have sites of its own, and counts the closings of the snapshots.
func (c *walledColony) withAdditions(added *string) (closings *int) {
	closings, others := new(int), c.Call
	c.Call = func(ctx context.Context, method string, params, result any) error {
		var reply any
		switch method {
		case "setup.ls":
			reply = []map[string]string{{"id": "n1"}}
		case "setup.get", "setup.names":
			text := strings.ReplaceAll(*added, "DIR", c.Mount+"/www")
			reply = map[string]any{"files": map[string][]byte{"gateway/Caddyfile.added": []byte(text)}}
		case "snapshot.close":
			*closings++
			return nil
		default:
			return others(ctx, method, params, result)
		}
		text, _ := json.Marshal(reply)
		return json.Unmarshal(text, result)
	}
	return closings
}

func TestASitesFolderClosesIfItHasSecretsAndNoOtherUser(t *testing.T) {
	const static, drive, php = `[{"site":["a.test"],"root":"DIR"}]`, `[{"dav":"DIR"}]`, `[{"php":"DIR"}]`
	dump := func(c *walledColony) { c.write("/www/dump.sql", "", 0) }
	and := func(more func(*walledColony)) func(*walledColony) {
		return func(c *walledColony) { dump(c); more(c) }
	}
	for name, one := range map[string]struct {
		added   string // by the machine; without it, the colony has a static site there
		arrange func(*walledColony)
		closes  bool
	}{
		"only pages":       {"", func(*walledColony) {}, false},
		"dump":             {"", dump, true},
		"variables":        {"", func(c *walledColony) { c.write("/www/.env", "", 0) }, true},
		"denial":           {"", func(c *walledColony) { c.write("/www/club/.htaccess", "Require all denied", 0) }, true},
		"another's file":   {"", and(func(c *walledColony) { c.write("/www/his.html", "", 7) }), false},
		"others write":     {"", and(func(c *walledColony) { c.ok(os.Chmod(c.Mount+"/www", 0o775)) }), false},
		"a program's":      {"", and(func(c *walledColony) { c.serve("/b", 7, "index "+c.Mount+"/www") }), false},
		"exported":         {"", and(func(c *walledColony) { c.exports = []api.Export{{Protocol: "smb", Path: c.Mount}} }), false},
		"drive inside":     {"", and(func(c *walledColony) { c.wall = controller.Wall{Path: "/www/files"} }), true},
		"service inside":   {"", and(func(c *walledColony) { c.wall.Path = "/www/app"; c.serve("/www/app", 7, "run") }), false},
		"machine's site":   {static, dump, true},
		"machine's drive":  {drive, func(*walledColony) {}, true},
		"PHP of root":      {php, dump, false},
		"PHP of www-data":  {php, func(c *walledColony) { c.ok(os.Chown(c.Mount+"/www", 33, 33)) }, true},
		"PHP inside":       {`[{"root":"DIR"},{"php":"DIR/blog"}]`, dump, false},
		"on the own disks": {`[{"dav":"/www"}]`, dump, false},
	} {
		t.Run(name, func(t *testing.T) {
			c := newWalledColony(t)
			closings := c.withAdditions(&one.added)
			c.write("/www/index.html", "", 0)
			c.write("/.snapshots/monday/www/index.html", "", 0)
			if one.added == "" {
				c.put(spec.Site{Name: "a.test"}.Key(), spec.Site{Name: "a.test", Root: "/www"})
			}
			one.arrange(c)
			listed, err := List(t.Context(), c.Colony, []Step{siteFolders})
			c.ok(err)
			_, err = convertSiteFolder(t.Context(), c.Colony, "/www")
			c.ok(err)
			info, err := os.Stat(c.Mount + "/www")
			c.ok(err)
			if isClosed := info.Mode().Perm() == 0o700; isClosed != one.closes || len(listed) != *closings || isClosed != (len(listed) == 1) {
				t.Errorf("the mode is %v, the list has %v, and the snapshots were closed %d times", info.Mode(), listed, *closings)
			}
		})
	}
}

func TestTheListNamesWhatAMachinesSiteWillHide(t *testing.T) {
	c := newWalledColony(t)
	added := `[{"site":["a.test"],"root":"DIR"}, {"site":["b.test"],"php":"/var/www"},
		{"site":["c.test"],"root":"DIR","private":"publish"}, {"site":["d.test"],"dav":"DIR"}]`
	c.withAdditions(&added)
	c.write("/www/tool.zip", "", 0)
	listed, err := List(t.Context(), c.Colony, []Step{machinesFiles})
	c.ok(err)
	if len(listed) != 2 || !strings.Contains(listed[0].Text, "tool.zip") || !strings.Contains(listed[1].Keep, "--site b.test") {
		t.Errorf("%+v", listed)
	}
}

func TestARestoreClosesASitesFolderUnlessItWasOpen(t *testing.T) {
	for before, want := range map[string]os.FileMode{"": 0o700, "closed": 0o700, "without": 0o700, "open": 0o755, "unknown": 0o755} {
		c := newWalledColony(t)
		c.Say = func(string) {}
		added := `[{"site":["a.test"],"root":"DIR"}]`
		c.withAdditions(&added)
		for _, name := range []string{"/www/.env", "/.snapshots/closed/www/a", "/.snapshots/open/www/a", "/.snapshots/without/a"} {
			c.write(name, "", 0)
		}
		c.ok(os.Chmod(c.Mount+"/.snapshots/closed/www", 0o700))
		c.ok(closeRestoredFolders(t.Context(), c.Colony, "/www", before))
		info, err := os.Stat(c.Mount + "/www")
		c.ok(err)
		if info.Mode().Perm() != want {
			t.Errorf("after the snapshot %q the mode is %v", before, info.Mode())
		}
	}
}

func TestTheConversionStaysUnfinishedUntilAFolderHasClosed(t *testing.T) {
	c := newWalledColony(t)
	added := `[{"dav":"DIR"}]`
	c.withAdditions(&added)
	c.write("/www/letter", "", 0)
	release := fstest.Immutable(t, c.Mount+"/www")
	for _, want := range []os.FileMode{0o755, 0o700} {
		failure := Run(t.Context(), c.Colony, []Step{siteFolders})
		state, err := spec.LoadConversion(t.Context(), c.Registry())
		c.ok(err)
		info, err := os.Stat(c.Mount + "/www")
		c.ok(err)
		if isClosed := want == 0o700; info.Mode().Perm() != want || state.Done != isClosed || (failure == nil) != isClosed {
			t.Errorf("the mode is %v, and the conversion %+v: %v", info.Mode(), state, failure)
		}
		release()
	}
}
