package convert

import (
	"context"
	"encoding/json"
	"os"
	"path"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/controller"
)

// walledColony plays a leader whose only wall is /a, with the mode 0755.
type walledColony struct {
	*testing.T
	Colony
	wall    controller.Wall
	exports []api.Export
}

func newWalledColony(t *testing.T) *walledColony {
	if os.Geteuid() != 0 {
		t.Skip("only root gives files away")
	}
	c := &walledColony{T: t, Colony: bareColony(t), wall: controller.Wall{Path: "/a", Mode: 0o755}}
	store := c.Call
	c.Call = func(ctx context.Context, method string, params, result any) error {
		reply, isKnown := map[string]any{
			"walls.list": []controller.Wall{c.wall}, "hosting.machines": []spec.Machine{}, "colony.exports": map[string]any{"n1": c.exports},
		}[method]
		if !isKnown {
			return store(ctx, method, params, result)
		}
		text, _ := json.Marshal(reply)
		return json.Unmarshal(text, result)
	}
	c.Changes = &controller.Client{Call: c.Call, Mount: c.Mount}
	c.write("/a/file", "", 0)
	c.ok(os.Chmod(c.Mount+"/a", 0o755))
	return c
}

func (c *walledColony) ok(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

func (c *walledColony) write(name, text string, owner int) {
	c.ok(os.MkdirAll(path.Dir(c.Mount+name), 0o755))
	c.ok(os.WriteFile(c.Mount+name, []byte(text), 0o644))
	c.ok(os.Chown(c.Mount+name, owner, owner))
}

func (c *walledColony) put(key string, definition any) {
	text, _ := json.Marshal(definition)
	c.ok(c.Registry().Put(c.Context(), key, text))
}

func (c *walledColony) serve(dir string, uid uint32, line string) {
	c.put(spec.ServiceKey(dir), spec.Service{Path: dir, UID: uid, Command: strings.Fields(line)})
	if dir == c.wall.Path {
		c.wall.Services = []controller.WalledService{{Path: dir, UID: uid}}
	}
}

func TestADirectoryClosesUnlessAProgramNeedsIt(t *testing.T) {
	const up = "docker compose up"
	for name, one := range map[string]struct {
		arrange func(*walledColony)
		why     string
	}{
		"drive":            {func(*walledColony) {}, ""},
		"export above":     {func(c *walledColony) { c.exports = []api.Export{{Protocol: "smb", Path: c.Mount}} }, "SMB serves"},
		"export beside":    {func(c *walledColony) { c.exports = []api.Export{{Protocol: "nfs", Path: c.Mount + "/ab"}} }, ""},
		"reader":           {func(c *walledColony) { c.serve("/b", 7, "index "+c.Mount+"/a/photos") }, "/b uses it"},
		"reader of others": {func(c *walledColony) { c.serve("/b", 7, "index "+c.Mount+"/ab") }, ""},
		"root reads":       {func(c *walledColony) { c.serve("/b", 0, "index "+c.Mount+"/a") }, ""},
		"container reads": {func(c *walledColony) {
			c.serve("/b", 0, up)
			c.write("/b/compose.yaml", `volumes: ["../a:/media"]`, 0)
		}, "/b uses it"},
		"own service": {func(c *walledColony) { c.serve("/a", 7, "serve "+c.Mount+"/a") }, ""},
		"root hands over": {func(c *walledColony) {
			c.serve("/a", 0, "runuser -u app serve")
			c.write("/a/data/rows", "", 7)
		}, "the user 7"},
		"part is bound": {func(c *walledColony) {
			c.serve("/a", 0, up)
			c.write("/a/compose.yaml", "build: .\nvolumes:\n  - ./data:/data", 0)
		}, ""},
		"whole is bound": {func(c *walledColony) {
			c.serve("/a", 0, up)
			c.write("/a/compose.yaml", "volumes:\n  - ./:/www", 0)
		}, "binds all of it"},
	} {
		t.Run(name, func(t *testing.T) {
			c := newWalledColony(t)
			c.wall.Gaps = []controller.Gap{{Step: controller.CloseTop}}
			one.arrange(c)
			listed, err := List(t.Context(), c.Colony, []Step{directories})
			c.ok(err)
			outcome, err := convertDirectory(t.Context(), c.Colony, "/a")
			c.ok(err)
			info, err := os.Stat(c.Mount + "/a")
			c.ok(err)
			closes := one.why == ""
			if (info.Mode().Perm() == 0o700) != closes || (len(listed) == 1) != closes || !strings.Contains(outcome, one.why) {
				t.Errorf("mode %v, listed %v: %s", info.Mode(), listed, outcome)
			}
		})
	}
}

func TestASiteThatLinksToSharedUploadsKeepsItsUserAsASetting(t *testing.T) {
	c := newWalledColony(t)
	site := spec.Site{Name: "a.test", PHP: "/a"}
	c.put(site.Key(), site)
	c.wall.Owner, c.wall.Sites, c.wall.Gaps = 33, []spec.Site{site}, []controller.Gap{{Step: controller.GiveUser}}
	c.write("/uploads", "", 33)
	c.ok(os.Symlink("../uploads", c.Mount+"/a/uploads"))
	outcome, err := convertDirectory(t.Context(), c.Colony, "/a")
	c.ok(err)
	stored, err := c.Registry().Get(t.Context(), site.Key())
	c.ok(err)
	c.ok(json.Unmarshal(stored.Value, &site))
	info, err := os.Stat(c.Mount + "/a")
	if err != nil || site.PHPUser != "www-data" || site.UID != 0 || info.Mode().Perm() != 0o700 || !strings.Contains(outcome, "/uploads") {
		t.Errorf("%+v, %v, %v: %s", site, info, err, outcome)
	}
}
