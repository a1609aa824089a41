package upgrade_test

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/wait"
)

// tree has the contents of files by their paths.
type tree map[string]string

// absent is the content of a file that must not exist.
const absent = ""

// leapDays is the schedule of a job that is hardly ever due during a test.
const leapDays = "0 3 29 2 *"

// useSeventhLevel stores what format level 7 brought.
func useSeventhLevel(m featured) {
	m.OK("node", "allow", "sites")
	playGateway(m)
	useShop(m)

	deploy(m, "www", tree{"index.html": "first"}, "--site", "www.colony.test", "--spa")
	m.write("apps/www/index.html", []byte("edited"))
	deploy(m, "www", tree{"index.html": "second"}, "--changed", "replace")

	m.write("drive/trip/plan", []byte("plan"))
	m.OK("share", "add", m.at("drive/trip/plan"), "--by-name", "--for", "3650d")
	m.OK("user", "add", "otto")
	m.OK("user", "sites", "otto", "files.colony.test")
	m.OK("user", "links", "otto", "off")
	backUp(m)
	awaitFarCopy(m)
}

// useShop leaves a PHP application with each kind of file that an install tells apart: a release's,
// an upload, an upload that a release has brought too, and one that both sides have changed.
func useShop(m featured) {
	variables := filepath.Join(m.Colony.Dir, "variables")
	m.Colony.Must(os.WriteFile(variables, []byte("SECRET=the-stored-secret\n"), 0o600))
	first := tree{"index.php": "first", "settings.php": "first", "lib/old.php": "old"}
	deploy(m, "shop", first, "--php", "--site", "shop.colony.test", "--env-file", variables)
	m.write("apps/shop/settings.php", []byte("edited"))
	m.write("apps/shop/uploads/copied", []byte("copied"))

	second := tree{"index.php": "second", "settings.php": "second", "lib/new.php": "new", "uploads/copied": "copied"}
	deploy(m, "shop", second, "--changed", "keep")
	m.write("apps/shop/uploads/later", []byte("later"))
	addJob(m)
}

// addJob cannot use OK, whose --dir would come last and so belong to the job's command.
func addJob(m featured) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	add := m.Command(ctx, m.Program, "--dir", m.Dir, "app", "job", "add", "shop", "report", "--schedule", leapDays, "--", "php", "report.php")
	out, err := add.CombinedOutput()
	if err != nil {
		m.Colony.T.Fatalf("app job add: %v: %s", err, out)
	}
}

func checkSeventhLevel(t *testing.T, m featured) {
	checkShop(t, m)

	m.OK("app", "rollback", "www")
	checkApp(t, m, "www", "after a rollback", tree{"index.html": "edited"})

	m.Colony.Must(os.Rename(m.at("drive/trip"), m.at("drive/journey")))
	for want, command := range map[string][]string{
		"drive/journey/plan": {"share", "ls"},
		`"/drive"`:           {"user", "ls", "otto", "--json"}, // the directory of his only site
		"links off":          {"user", "ls", "otto"},
		"www.colony.test":    {"app", "ls", "www"},
		"shop.colony.test":   {"app", "ls", "shop"},
		leapDays:             {"app", "job", "ls", "shop"},
		"the-stored-secret":  {"app", "env", "shop", "--show", "SECRET"},
	} {
		out := m.OK(command...).Out
		if !strings.Contains(out, want) {
			t.Errorf("%s lacks %q: %s", command, want, out)
		}
	}
}

// checkShop deploys without any flag, and then returns to the stored first release and its data.
func checkShop(t *testing.T, m featured) {
	deploy(m, "shop", tree{"index.php": "third", "settings.php": "third"})
	checkApp(t, m, "shop", "after the next deploy", tree{
		"index.php": "third", "lib/new.php": absent,
		"settings.php": "edited", "uploads/copied": "copied", "uploads/later": "later",
	})
	info, err := os.Stat(m.at("apps/shop/index.php"))
	m.Colony.Must(err)
	if uid := info.Sys().(*syscall.Stat_t).Uid; !spec.IsOwnUser(uid) {
		t.Errorf("a new file belongs to the user %d, not to the application's own", uid)
	}

	m.OK("app", "rollback", "shop", "--before", "2", "--data", "--yes")
	checkApp(t, m, "shop", "after a rollback of its data", tree{
		"index.php": "first", "lib/old.php": "old",
		"settings.php": "edited", "uploads/copied": "copied", "uploads/later": absent,
	})
}

func checkApp(t *testing.T, m featured, app, when string, want tree) {
	t.Helper()
	for path, content := range want {
		got, err := readInApp(m, app, path)
		if content == absent && errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil || content == absent || string(got) != content {
			t.Errorf("%s, %s of %s has %q, want %q: %v", when, path, app, got, content, err)
		}
	}
}

// readInApp reads a sealed .env from the registry, since no program has started on this machine.
func readInApp(m featured, app, path string) ([]byte, error) {
	file := m.at("apps/" + app + "/" + path)
	if target, _ := os.Readlink(file); spec.IsDotEnvTarget(target) {
		texts, err := spec.LoadDotEnvs(context.Background(), registry.Client{Call: api.NewClient(m.Dir).Call}, app)
		return texts[filepath.Base(target)], err
	}
	return os.ReadFile(file)
}

// deploy runs the machine's command on a new directory, as from a clean checkout.
func deploy(m featured, app string, files tree, flags ...string) {
	c := m.Colony
	c.T.Helper()
	source, err := os.MkdirTemp(c.Dir, app)
	c.Must(err)
	for path, content := range files {
		path = filepath.Join(source, path)
		c.Must(os.MkdirAll(filepath.Dir(path), 0o755))
		c.Must(os.WriteFile(path, []byte(content), 0o644))
	}
	m.OK(append([]string{"deploy", source, "--name", app}, flags...)...)
}

// playGateway tells the daemon that each site answers, until the test ends. A release goes live
// only after such a report, and a real gateway would need systemd for an application's PHP.
func playGateway(m featured) {
	const pace = 500 * time.Millisecond
	ctx, stop := context.WithCancel(context.Background())
	colony := registry.Client{Call: api.NewClient(m.Dir).Call}
	var running sync.WaitGroup
	running.Go(func() {
		for wait.For(ctx, pace) == nil {
			_ = reportSites(ctx, colony) // the daemon may be restarting
		}
	})
	m.Colony.T.Cleanup(func() {
		stop()
		running.Wait()
	})
}

func reportSites(ctx context.Context, colony registry.Client) error {
	entries, err := colony.List(ctx, registry.Sites)
	if err != nil {
		return err
	}
	var report spec.GatewayReport
	for _, e := range entries {
		var site spec.Site
		if err := json.Unmarshal(e.Value, &site); err != nil {
			return err
		}
		answering := spec.SiteReport{Name: site.Name, Version: e.Version, Release: site.Release, Served: true, Probed: true}
		report.Sites = append(report.Sites, answering)
	}
	return colony.Call(ctx, "hosting.gateway", report, nil)
}
