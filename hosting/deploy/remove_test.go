package deploy

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/hosting/failover"
	"github.com/honeyant/honeyant/hosting/source"
	"github.com/honeyant/honeyant/internal/fsutil"
)

// sendRemoval is a command that dies once the colony has its removal.
func (r *rig) sendRemoval(purge bool) {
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
func (r *rig) goOn(dir string, life int, scripts map[string]controller.Script) error {
	ctx, kill := context.WithCancel(r.Context())
	defer kill()
	member := controller.Client{Mount: r.Mount}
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
	return r.goOn("/apps/shop", life, map[string]controller.Script{spec.RemoveKind: RemoveScript(&databases{rig: r, failure: server})})
}

func (r *rig) hasOpenProcedure(dir string) bool {
	p, err := controller.OpenProcedure(r.Context(), r.Call, dir)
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
		r.ok(spec.AddJob(r.Context(), r.registry(), spec.Job{JobID: spec.JobID{App: "shop", Name: "late"}, Schedule: "@daily", Command: []string{"true"}}))
		r.ok(r.goOnRemoving(immortal, nil))
		if jobs, _ := r.store.List(r.Context(), registry.Jobs); len(jobs) > 0 {
			t.Error("the next application of that name gets a job")
		}
		if len(r.snapshots) != 1 || r.snapshots[0].Name != "rescue" {
			t.Errorf("%+v", r.snapshots)
		}
	})
}

func TestAPurgeTakesAListedSnapshotThatWasStillBeingMade(t *testing.T) {
	play(t, func(r *rig) {
		r.snapshots = []snapshot.Snapshot{{Name: "slow", Path: "/apps/shop", State: snapshot.Making}}
		r.sendRemoval(true)
		began := time.Now()
		if err := r.goOnRemoving(immortal, nil); !strings.Contains(fmt.Sprint(err), "being made") || time.Since(began) < makingDeadline {
			t.Errorf("%v after %s", err, time.Since(began))
		}
		r.snapshots[0].State, r.snapshots[0].Began = snapshot.Ready, time.Now()
		r.ok(r.goOnRemoving(immortal, nil))
		if len(r.snapshots) > 0 {
			t.Errorf("%+v", r.snapshots)
		}
	})
}

func TestAPurgeLeavesNothingOfOtherCommands(t *testing.T) {
	for life, ended := 1, false; !ended; life++ {
		play(t, func(r *rig) {
			r.sendRemoval(true)
			unlock, err := fsutil.TakeLock(r.Context(), r.Mount+spec.StoreDir("shop")) // as by a command that is frozen
			r.ok(err)
			defer unlock()
			ended = r.goOnRemoving(life, nil) == nil
			if _, err := r.Open(r.Context(), "shop"); err == nil {
				t.Fatal("a command begins during a purge")
			}
			r.ok(r.goOnRemoving(immortal, nil))
			if left, _ := filepath.Glob(r.Mount + spec.StoreDir("*")); len(left) > 0 {
				t.Errorf("after %d calls: %q", life, left)
			}
		})
		ended = ended || os.Geteuid() != 0
	}
}

func TestAPurgeThatIsGivenUpTellsSoAfterALostAnswer(t *testing.T) {
	play(t, func(r *rig) {
		r.sendRemoval(true)
		_ = r.goOnRemoving(immortal, errors.New("the server is down"))
		r.Changes = &controller.Client{Mount: r.Mount, Warn: r.Say}
		r.Changes.Call = func(ctx context.Context, method string, params, result any) error {
			if method == "registry.put" {
				r.ok(r.answer(ctx, method, params, result))
			}
			return r.answer(ctx, method, params, result)
		}
		r.ok(r.Abandon(r.Context(), "shop", nil))
		r.says("purge is given up")
	})
}

func TestAPurgeThatIsGivenUpTellsSoIfTheLeaderThenFails(t *testing.T) {
	play(t, func(r *rig) {
		r.sendRemoval(true)
		r.Changes.Warn = r.Say
		r.Call = func(ctx context.Context, method string, params, result any) error {
			if q, _ := params.(registry.Query); q.Key == spec.AppKey("shop") {
				return errors.New("no leader")
			}
			return r.answer(ctx, method, params, result)
		}
		_ = r.Abandon(r.Context(), "shop", nil)
		r.says("purge is given up")
	})
}

func TestAPurgeThatHasEndedFirstIsNotSaidToBeGivenUp(t *testing.T) {
	play(t, func(r *rig) {
		r.sendRemoval(true)
		hurried := r.Colony
		hurried.Changes = &controller.Client{Mount: r.Mount, Warn: func(text string) { t.Error(text) }}
		hurried.Changes.Call = func(ctx context.Context, method string, params, result any) error {
			if method == "registry.put" {
				r.ok(r.goOnRemoving(immortal, nil))
				r.ok(r.store.Put(ctx, spec.ProcedureKey("/apps/shop"), nil)) // as its command does
			}
			return r.answer(ctx, method, params, result)
		}
		if err := hurried.Abandon(r.Context(), "shop", nil); !errors.Is(err, honeyant.NotExist) {
			t.Error(err)
		}
	})
}

func TestAStuckPurgeCanBeGivenUp(t *testing.T) {
	play(t, func(r *rig) {
		r.sendRemoval(true)
		_ = r.goOnRemoving(immortal, errors.New("the server is down"))
		r.Changes.Warn = r.Say
		r.ok(r.Abandon(r.Context(), "shop", nil))
		r.says("purge is given up", "Its files and snapshots stay")
		r.ok(r.goOnRemoving(immortal, nil))
		r.runs(0, "index.php=2")
		r.deploy("index.php=3", served)
	})
}

func (r *rig) loseRemovalsLock() {
	p, err := controller.OpenProcedure(r.Context(), r.answer, "/apps/shop")
	r.ok(err)
	if p != nil {
		r.ok(os.RemoveAll(p.File(r.Mount) + fsutil.LockSuffix))
	}
}

func TestAMemberThatWakesLateSparesTheNextApplication(t *testing.T) {
	for freezeAt, froze := 1, true; froze; freezeAt++ {
		froze = false
		play(t, func(r *rig) {
			r.sendRemoval(true)
			calls := 0
			member := controller.Client{Mount: r.Mount}
			member.Call = func(ctx context.Context, method string, params, result any) error {
				err := r.answer(ctx, method, params, result)
				if q, _ := params.(registry.Query); q.Prefix != registry.Services { // the last call before a step's work
					return err
				}
				calls++
				if calls == freezeAt {
					froze = true
					r.loseRemovalsLock()
					r.ok(r.goOnRemoving(immortal, nil))
					r.deploy("index.php=new", served)
				}
				return err
			}
			_ = member.Resume(r.Context(), "/apps/shop", map[string]controller.Script{spec.RemoveKind: RemoveScript(&databases{rig: r})})
			if froze {
				r.runs(1, "index.php=new")
			}
		})
	}
}

func TestAPurgeThatWaitsForItsServerIsGivenUpAtOnce(t *testing.T) {
	play(t, func(r *rig) {
		r.sendRemoval(true)
		r.Changes.Warn = r.Say
		r.whileServerIsAway = func() { // the first try has not failed yet
			_, err := r.AwaitRemoval(r.Context(), "shop", false, nil)
			r.ok(err)
			r.ok(r.Abandon(r.Context(), "shop", nil))
		}
		if err := r.goOnRemoving(immortal, nil); err == nil || len(r.events) > 0 {
			t.Errorf("%v after %q", err, r.events)
		}
		r.ok(r.goOnRemoving(immortal, nil))
		r.runs(0, "index.php=2")
	})
}

func TestAPurgeThatIsGivenUpSaysWhatItHasDeleted(t *testing.T) {
	for life, ended := 1, false; !ended; life++ {
		play(t, func(r *rig) {
			r.sendRemoval(true)
			ended = r.goOnRemoving(life, nil) == nil
			r.Changes.Warn = r.Say
			r.ok(r.Abandon(r.Context(), "shop", nil))
			r.ok(r.goOnRemoving(immortal, nil))
			if !strings.Contains(r.said, "given up") { // it has come to the files
				r.runs(0, "index.php=")
			}
			says := func(text string) bool { return strings.Contains(r.said, text) }
			if says("deleted nothing") || says(" stay") {
				r.runs(r.live().Release.Number, "index.php=2")
			}
			dropped := slices.Contains(r.events, "drop")
			if says("deleted nothing") && dropped || says("database are deleted") && !dropped || says("snapshots stay") && len(r.snapshots) != 2 {
				t.Errorf("after %d calls and %q: %s", life, r.events, r.said)
			}
		})
		ended = ended || os.Geteuid() != 0
	}
}

func TestNoPurgeDeletesWhatAnEarlierOneHasLeft(t *testing.T) {
	play(t, func(r *rig) {
		r.deploy("index.php=1", php)
		first, second := purgeBin{r.Mount, "shop", "first"}, purgeBin{r.Mount, "shop", "second"}
		r.ok(errors.Join(first.make(r.Context()), first.fill([]string{"/apps/shop"})))
		left, err := first.close()
		r.ok(errors.Join(err, second.make(r.Context()), second.remove(r.Context())))
		if _, err := os.Stat(left[0] + "/shop/index.php"); err != nil {
			t.Error(err)
		}
	})
}

func TestAPurgeWaitsForASilentOwner(t *testing.T) {
	play(t, func(r *rig) {
		r.sendRemoval(true)
		r.Call = func(ctx context.Context, method string, params, result any) error {
			if method == "service.ls" {
				*result.(*[]api.ServiceStatus) = []api.ServiceStatus{{Path: "/apps/shop", Node: "n2", Name: "web2", State: failover.Silent}}
				return nil
			}
			return r.answer(ctx, method, params, result)
		}
		_ = r.goOnRemoving(immortal, nil)
		r.refuses("index.php=3", served, "web2 does not answer")
		r.runs(0, "index.php=2")
		r.Call = r.answer
		r.ok(r.goOnRemoving(immortal, nil))
		r.runs(0, "index.php=")
	})
}

func TestASecondRemovalWaitsForTheFirst(t *testing.T) {
	play(t, func(r *rig) {
		r.sendRemoval(false)
		if purged, err := r.AwaitRemoval(r.Context(), "shop", false, nil); purged || err != nil {
			t.Errorf("purged: %t, %v", purged, err)
		}
		r.runs(0, "index.php=2")
		r.deploy("index.php=3", served)
	})
}

func TestARemovalNeedsNoRoomInTheRegistry(t *testing.T) {
	play(t, func(r *rig) {
		r.deploy("api=1", served)
		r.Changes.Warn = r.Say
		r.Changes.Call = func(ctx context.Context, method string, params, result any) error {
			if c, isPut := params.(registry.Change); isPut && strings.HasPrefix(c.Key, spec.ProcedurePrefix) {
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
		_, err = a.Rollback(ctx, RollbackTarget{Data: true, Confirm: agree, Databases: &databases{rig: r}}, controller.Request{})
		if !strings.Contains(fmt.Sprint(err), "The colony goes on") {
			t.Fatal(err)
		}
		r.ok(r.resume(r.Context(), r.answer))
		r.runs(3, "index.php=1")
	})
}
