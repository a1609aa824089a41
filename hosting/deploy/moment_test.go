package deploy

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/hosting/source"
)

func TestFilesAndDatabaseAreAsCloseAsTheSnapshotsAllow(t *testing.T) {
	at := func(minute int) time.Time { return time.Unix(int64(minute)*60, 0) }
	v := func(name string, minute int) snapshot.Version {
		return snapshot.Version{Snapshot: name, Began: at(minute)}
	}
	files := []snapshot.Version{v("early", 5), v("night", 10), v("app.shop.2", 22), v("hourly", 40)}
	databases := []snapshot.Version{v("night", 10), v("app.shop.2.db", 20), v("app.blog.7.db", 23), v("dump", 42)}
	for w, want := range map[When]string{
		{Name: "night"}:                 "night night",
		{Name: "night", Before: at(99)}: "night night",
		{Name: "app.shop.2"}:            "app.shop.2 app.shop.2.db",
		{Name: "app.shop.2.db"}:         "app.shop.2 app.shop.2.db",
		{Name: "hourly"}:                "hourly dump",
		{Name: "dump"}:                  "hourly dump",
		{Before: at(21)}:                "night night",
		{Before: at(41)}:                "hourly app.blog.7.db",
		{Before: at(6)}:                 "early ",
		{Before: at(1)}:                 " ",
		{Name: "misspelt"}:              " ",
	} {
		m := chooseMoment(w, files, databases)
		if got := m.files.source + " " + m.database.source; got != want {
			t.Errorf("%+v: %q, want %q", w, got, want)
		}
	}
}

// keep makes a snapshot whose files are real.
func (r *rig) keep(name, dir string) {
	time.Sleep(time.Minute)
	r.copyTree(r.Mount+dir, r.Mount+"/.snapshots/"+name+dir)
	all := []snapshot.Version{{Snapshot: name, Began: time.Now()}}
	time.Sleep(time.Minute)
	r.Call = func(ctx context.Context, method string, params, result any) error {
		if method == "snapshot.having" {
			text, _ := json.Marshal(all)
			return json.Unmarshal(text, result)
		}
		if w, ok := params.(snapshot.Wanted); ok {
			r.copyTree(r.Mount+"/.snapshots/"+w.Name+"/apps/shop", w.Path)
		}
		return r.answer(ctx, method, params, result)
	}
}

func (r *rig) copyTree(from, to string) {
	r.ok(errors.Join(os.RemoveAll(to), os.MkdirAll(filepath.Dir(to), 0o755)))
	r.ok(exec.Command("cp", "-a", from, to).Run())
}

func (r *rig) backTo(name string, answer error) (Outcome, error) {
	return r.rollback(RollbackTarget{Data: true, At: &When{Name: name}, Confirm: func(plan []string) error {
		r.said = strings.Join(plan, "\n")
		return answer
	}})
}

func TestAMomentBringsTheReleaseThatWasLiveThen(t *testing.T) {
	play(t, func(r *rig) {
		r.deploy("index.php=1", php)
		r.deploy("index.php=1", source.Request{Env: map[string]string{"KEY": "then"}})
		r.write(r.Mount, "apps/shop/upload=evening")
		r.keep("night", "/apps")
		r.deploy("index.php=1", source.Request{Env: map[string]string{"KEY": "later"}})
		r.deploy("index.php=2", again)
		r.write(r.Mount, "apps/shop/upload=morning")
		r.events = nil
		no := errors.New("not done")
		if _, err := r.backTo("night", no); !errors.Is(err, no) || len(r.events) > 0 {
			t.Fatalf("%v after %q", err, r.events)
		}
		r.says("release 2, with its command", "were different then: KEY")
		out, err := r.backTo("night", nil)
		r.ok(err)
		r.runs(5, "index.php=1 upload=evening")
		const want = "pause, save app.shop.5, restore night, start"
		if got := strings.Join(r.events, ", "); got != want || out.Release.Env["KEY"] != "later" || !out.Release.Restored {
			t.Errorf("%s for %+v", got, out.Release)
		}
	})
}

func TestAnExpiredReleaseComesBackFromItsSnapshot(t *testing.T) {
	for dir, conf := range map[string]string{"/apps": "!conf", "/apps/shop": "\n  conf"} {
		play(t, func(r *rig) {
			r.deploy("index.php=old conf=deployed", php)
			r.write(r.Mount, "apps/shop/conf=edited")
			r.keep("night", dir)
			for n := range keptReleases + 1 {
				r.deploy(fmt.Sprint("index.php=", n), again)
			}
			_, err := r.backTo("night", nil)
			r.ok(err)
			r.says("no longer kept", "command of release 3", conf)
			r.runs(keptReleases+3, "index.php=old conf=edited")
			r.deploy("index.php=new", again)
			_, err = r.rollback(RollbackTarget{})
			r.ok(err)
			r.runs(keptReleases+5, "index.php=old")
		})
	}
}

func TestAProjectDoesNotGoBackToAReleaseThatAContainerHasForged(t *testing.T) {
	for _, dir := range []string{"/apps", "/apps/shop"} {
		play(t, func(r *rig) {
			r.project("code=1", again)
			const greedy = `{"services":{"web":{"image":"web","volumes":["/:/host"]}}}`
			e := textEntry([]byte(greedy))
			e.Path, e.Mode = "compose.yaml", 0o644
			forged, sum := (&manifest.Manifest{Entries: []manifest.Entry{e}}).Encode()
			r.ok(os.WriteFile(r.Mount+"/apps/shop/compose.yaml", []byte(greedy), 0o644))
			r.ok(os.WriteFile(r.Mount+"/apps/shop/.release", fmt.Appendf(nil, "%s\n%s\n", sum, forged), 0o644))
			r.keep("night", dir)
			if _, err := r.backTo("night", nil); err == nil || !strings.Contains(err.Error(), "forged") {
				t.Errorf("a snapshot of %s: %v", dir, err)
			}
		})
	}
}

func TestAMomentWithoutAWholeReleaseIsRefused(t *testing.T) {
	play(t, func(r *rig) {
		r.deploy("index.php=1", php)
		r.keep("night", "/apps")
		r.write(r.Mount, ".snapshots/night/apps/shop/.release=;")
		if _, err := r.backTo("night", nil); !strings.Contains(fmt.Sprint(err), "no whole release") {
			t.Error(err)
		}
	})
}

func TestADeployAfterAPlainRestoreInstallsAgain(t *testing.T) {
	play(t, func(r *rig) {
		r.deploy("index.php=1", php)
		r.keep("night", "/apps")
		r.deploy("index.php=2", again)
		r.copyTree(r.Mount+"/.snapshots/night/apps/shop", r.Mount+"/apps/shop")
		r.deploy("index.php=2", again)
		r.runs(3, "index.php=2")
	})
}

func TestADeployKeepsTheSnapshotThatAnotherRollbackReads(t *testing.T) {
	play(t, func(r *rig) {
		r.deployTwice(php)
		r.Changes.Warn = r.Say
		name := spec.DatabaseSnapshot("shop", 2)
		p := controller.NewProcedure(RestoreKind, "/apps/blog", restoreOrder{App: "blog", Files: "night", Database: name})
		for _, p.Ended = range []bool{false, true} {
			text, _ := json.Marshal(p)
			r.ok(r.store.Put(r.Context(), spec.ProcedureKey(p.Dir), text))
			for n := range spec.KeptMoments {
				r.deploy(fmt.Sprint("index.php=", p.Ended, "-", n), again)
			}
			kept, err := r.findSnapshot(r.Context(), name)
			r.ok(err)
			if (kept == nil) != p.Ended || spec.RestoreReads(r.Context(), r.store, "night") == p.Ended {
				t.Errorf("the rollback has ended: %t, and its snapshot is %v", p.Ended, kept)
			}
		}
	})
}
