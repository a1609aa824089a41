package rollout

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/hosting"
	"github.com/honeyant/honeyant/internal/hosting/changes"
	"github.com/honeyant/honeyant/internal/hosting/source"
	"github.com/honeyant/honeyant/internal/records/registry"
	"github.com/honeyant/honeyant/internal/util/feature"
	"github.com/honeyant/honeyant/snapshot"
)

// sendRemoval is a command that dies once the colony has its removal.
func (r *rig) sendRemoval(purge bool) {
	r.Level = feature.Procedures
	r.deployTwice(served)
	heard, err := r.Belongings(r.Context(), "shop")
	r.ok(err)
	a, err := r.Open(r.Context(), "shop")
	r.ok(err)
	defer a.Close()
	ctx, cancel := context.WithTimeout(r.Context(), time.Second)
	defer cancel()
	if purge {
		err = a.Purge(ctx, heard, nil)
	} else {
		err = Remove(ctx, a)
	}
	if !strings.Contains(fmt.Sprint(err), "The colony goes on") {
		r.Fatal(err)
	}
}

// goOn is a member that dies after so many calls that change something.
func (r *rig) goOn(dir string, life int, scripts map[string]changes.Script) error {
	ctx, kill := context.WithCancel(r.Context())
	defer kill()
	member := changes.Client{Mount: r.Mount}
	member.Call = func(ctx context.Context, method string, params, result any) error {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if method != "registry.get" && method != "registry.list" {
			life--
		}
		if life == 0 {
			defer kill()
		}
		return r.Call(ctx, method, params, result)
	}
	return member.Resume(ctx, dir, scripts)
}

const immortal = -1

func (r *rig) goOnRemoving(life int, server error) error {
	return r.goOn("/apps/shop", life, map[string]changes.Script{RemoveKind: RemoveScript(&databases{r, server})})
}

func (r *rig) hasOpenProcedure(dir string) bool {
	p, err := changes.OpenProcedure(r.Context(), r.Call, dir)
	r.ok(err)
	return p != nil
}

func TestARemovalEndsWhereverItsMemberDies(t *testing.T) {
	for _, purge := range []bool{false, true} {
		for life, ended := 1, false; !ended; life++ {
			play(t, func(r *rig) {
				r.sendRemoval(purge)
				ended = r.goOnRemoving(life, nil) == nil
				if r.hasOpenProcedure("/apps/shop") { // also when the application's record is gone
					r.refuses("index.php=3", served, "is being removed")
				}
				r.ok(r.goOnRemoving(immortal, nil))
				if live := r.live(); live.Service != nil || len(live.Sites) > 0 {
					t.Fatalf("after %d calls, it still has %+v", life, live)
				}
				_, lost := os.Stat(r.Mount + "/apps/shop/index.php")
				if got := []bool{lost != nil, slices.Contains(r.events, "drop"), len(r.snapshots) == 0}; slices.Contains(got, !purge) {
					t.Errorf("purge %t, after %d calls: files, database and snapshots are gone: %v", purge, life, got)
				}
				r.deploy("index.php=3", served)
				r.runs(map[bool]int{false: 3, true: 1}[purge], "index.php=3")
			})
			ended = ended || os.Geteuid() != 0
		}
	}
}

func TestAStuckPurgeSparesALaterSnapshot(t *testing.T) {
	play(t, func(r *rig) {
		r.sendRemoval(true)
		if r.goOnRemoving(immortal, errors.New("the server is down")) == nil {
			t.Fatal("the purge has ended without its database")
		}
		r.refuses("index.php=3", served, "the server is down")
		r.snapshots = append(r.snapshots, snapshot.Snapshot{Name: "rescue", Path: "/apps/shop", Began: time.Now()})
		r.ok(r.goOnRemoving(immortal, nil))
		if len(r.snapshots) != 1 || r.snapshots[0].Name != "rescue" {
			t.Errorf("%+v", r.snapshots)
		}
	})
}

func TestAStuckPurgeCanBeGivenUp(t *testing.T) {
	play(t, func(r *rig) {
		r.sendRemoval(true)
		_ = r.goOnRemoving(immortal, errors.New("the server is down"))
		r.Changes.Warn = r.Say
		r.ok(r.Abandon(r.Context(), "shop", nil))
		r.says("purge is given up")
		r.ok(r.goOnRemoving(immortal, nil))
		r.runs(0, "index.php=2")
		r.deploy("index.php=3", served)
	})
}

func TestASecondRemovalWaitsForTheFirst(t *testing.T) {
	play(t, func(r *rig) {
		r.sendRemoval(false)
		r.ok(r.AwaitRemoval(r.Context(), "shop", nil))
		r.runs(0, "index.php=2")
		r.deploy("index.php=3", served)
	})
}

func TestARemovalNeedsNoRoomInTheRegistry(t *testing.T) {
	play(t, func(r *rig) {
		r.Level = feature.Procedures
		r.deploy("api=1", served)
		r.Changes.Warn = r.Say
		r.Changes.Call = func(ctx context.Context, method string, params, result any) error {
			if c, isPut := params.(registry.Change); isPut && strings.HasPrefix(c.Key, hosting.ProcedurePrefix) {
				return honeyant.E("", honeyant.Invalid, "", errors.New("the colony keeps at most 20000"))
			}
			return r.answer(ctx, method, params, result)
		}
		a, err := r.Open(r.Context(), "shop")
		r.ok(err)
		defer a.Close()
		r.ok(Remove(r.Context(), a))
		r.runs(0, "api=1")
	})
}

func TestARollbackOfManyHostNamesHasARecord(t *testing.T) {
	play(t, func(r *rig) {
		r.Level = feature.Procedures
		many := source.Request{PHP: true}
		for i := range 300 {
			many.Sites = append(many.Sites, fmt.Sprintf("shop%d.example.org", i))
		}
		r.deployTwice(many)
		a, err := r.Open(r.Context(), "shop")
		r.ok(err)
		defer a.Close()
		ctx, cancel := context.WithTimeout(r.Context(), time.Second)
		defer cancel()
		_, err = a.Rollback(ctx, Way{Data: true, Databases: &databases{rig: r}}, changes.Request{})
		if !strings.Contains(fmt.Sprint(err), "The colony goes on") {
			t.Fatal(err)
		}
		r.ok(r.resume(r.Context(), r.answer))
		r.runs(3, "index.php=1")
	})
}
