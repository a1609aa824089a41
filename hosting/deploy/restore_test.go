package deploy

import (
	"context"
	"errors"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/hosting/source"
)

// databases notes its restores among the events.
type databases struct {
	*rig
	failure   error
	complete  []string // the snapshots with all rows
	lacksRows bool     // the snapshot would empty a table
}

func (d *databases) Prepare(_ context.Context, _ *spec.AppDatabase, name string, mayEmpty bool) (func(context.Context) error, error) {
	if d.lacksRows && !mayEmpty {
		return nil, errors.New("the snapshot lacks rows")
	}
	return func(context.Context) error {
		d.events = append(d.events, "restore "+name)
		return d.failure
	}, nil
}

func (d *databases) Discard(context.Context, *spec.AppDatabase) error { return nil }

// deployTwice leaves a release with a database to undo.
func (r *rig) deployTwice(first source.Request) {
	r.deploy("index.php=1", first)
	_, err := spec.UpdateApp(r.Context(), r.store, "shop", func(a *spec.App) { a.Database = &spec.AppDatabase{Server: "/db"} })
	r.ok(err)
	r.deploy("index.php=2", again)
	r.events = nil
}

// sendRestore is a command that dies once the colony has its rollback.
func (r *rig) sendRestore() {
	r.deployTwice(php)
	a, err := r.Open(r.Context(), "shop")
	r.ok(err)
	ctx, cancel := context.WithTimeout(r.Context(), time.Second)
	defer cancel()
	if _, err := a.Rollback(ctx, RollbackTarget{Data: true, Confirm: agree}, controller.Request{}); err == nil || !strings.Contains(err.Error(), "The colony goes on") {
		r.Fatal(err)
	}
	a.Close()
	r.refuses("index.php=3", again, "in a rollback")
	r.events = nil
}

func (r *rig) resume(ctx context.Context, call controller.Call) error {
	member := controller.Client{Call: call, Mount: r.Mount}
	return member.Resume(ctx, "/apps/shop", map[string]controller.Script{RestoreKind: RestoreScript(&databases{rig: r})})
}

func TestARestoreGoesOnWhereverItsMemberDies(t *testing.T) {
	for life, ended := 1, false; !ended; life++ {
		play(t, func(r *rig) {
			r.sendRestore()
			ctx, kill := context.WithCancel(r.Context())
			defer kill()
			calls := 0
			err := r.resume(ctx, func(ctx context.Context, method string, params, result any) error {
				if ctx.Err() != nil {
					return ctx.Err()
				}
				if method != "registry.get" {
					calls++
				}
				if calls == life {
					defer kill()
				}
				return r.answer(ctx, method, params, result)
			})
			ended = err == nil
			r.ok(r.resume(r.Context(), r.answer))
			r.runs(3, "index.php=1")
			const want = "pause, save app.shop.3.db, save app.shop.3, restore app.shop.2, restore app.shop.2.db, start"
			if got := strings.Join(slices.Compact(r.events), ", "); got != want {
				t.Fatalf("after %d calls: %s", life, got)
			}
		})
		ended = ended || os.Geteuid() != 0
	}
}

func TestFilesThatAreNotWholeGiveWayToThePresentOnes(t *testing.T) {
	play(t, func(r *rig) {
		r.sendRestore()
		r.ok(r.resume(r.Context(), func(ctx context.Context, method string, params, result any) error {
			switch method {
			case "snapshot.restore":
				dir := r.Mount + "/apps/shop"
				r.ok(os.Rename(dir, dir+params.(snapshot.Wanted).Name))
				r.ok(os.Mkdir(dir, 0o700))
			case "snapshot.restored":
				*result.(*snapshot.Restored) = snapshot.Restored{Done: true, Missing: 1}
				return nil
			case "change.resume":
				r.events = append(r.events, "resume")
			}
			return r.answer(ctx, method, params, result)
		}))
		const want = "pause, save app.shop.3.db, save app.shop.3, restore app.shop.2, restore app.shop.3, resume"
		if got := strings.Join(r.events, ", "); got != want {
			t.Errorf("%s, want %s", got, want)
		}
		r.runs(2, "")
	})
}

func TestOnlyAStuckRestoreIsGivenUp(t *testing.T) {
	play(t, func(r *rig) {
		r.sendRestore()
		r.ok(r.Abandon(r.Context(), "shop", &databases{rig: r}))
		down := &databases{rig: r, failure: honeyant.NoSpace}
		err := r.Changes.Resume(r.Context(), "/apps/shop", map[string]controller.Script{RestoreKind: RestoreScript(down)})
		if !errors.Is(err, down.failure) || slices.Contains(r.events, "start") {
			t.Fatalf("%v after %q", err, r.events)
		}
		r.refuses("index.php=3", again, "honeyant app rm shop")
		r.Changes.Warn = r.Say
		r.ok(r.Abandon(r.Context(), "shop", down))
		r.says("app.shop.3.db")
		r.runs(0, "")
	})
}

func TestFilesAndDatabaseDoNotGoBackWithoutARecord(t *testing.T) {
	large := source.Request{PHP: true}
	dice := rand.New(rand.NewPCG(1, 1))
	for range 130 { // names that cannot be deflated
		name := "example.com"
		for range 14 {
			name = strconv.FormatUint(dice.Uint64(), 36) + "." + name
		}
		large.Sites = append(large.Sites, name)
	}
	play(t, func(r *rig) {
		r.deployTwice(large)
		_, err := r.rollback(RollbackTarget{Data: true, Databases: &server{rig: r}})
		if !errors.Is(err, honeyant.Invalid) || len(r.events) > 0 {
			t.Errorf("%v after %q", err, r.events)
		}
		r.runs(2, "index.php=2")
	})
}
