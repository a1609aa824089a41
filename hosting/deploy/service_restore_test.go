package deploy

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/filesystem/trash"
	"github.com/honeyant/honeyant/hosting/controller"
)

var lastSnapshot = ServiceRestore{Services: []string{"/db"}, Path: []byte("/db"), Name: "latest"}

// watchRestores notes the end of a pause among the events, and gives each restore a result.
func (r *rig) watchRestores(result snapshot.Restored, asked func(snapshot.Wanted)) {
	r.Call = func(ctx context.Context, method string, params, reply any) error {
		switch method {
		case "change.resume":
			r.events = append(r.events, "resume")
		case "snapshot.restore":
			asked(params.(snapshot.Wanted))
		case "snapshot.restored":
			*reply.(*snapshot.Restored) = result
			return nil
		}
		return r.answer(ctx, method, params, reply)
	}
	r.Changes.Call = r.Call
}

func TestAServiceIsRestoredWhoeverDies(t *testing.T) {
	for _, deleted := range []bool{false, true} {
		for life, ended := 1, false; !ended; life++ {
			play(t, func(r *rig) {
				typed, order := time.Now(), lastSnapshot
				order.Before, order.Deleted = typed.Add(time.Hour), deleted
				r.watchRestores(snapshot.Restored{Done: true}, func(w snapshot.Wanted) {
					if w.Before.After(typed) || w.Path != r.Mount+"/db" || !w.Replace {
						t.Errorf("a second try could choose the snapshot of the first: %+v", w)
					}
				})
				ctx, cancel := context.WithTimeout(r.Context(), time.Second)
				defer cancel()
				if _, err := r.RestoreService(ctx, order, nil); !strings.Contains(fmt.Sprint(err), "The colony goes on") {
					t.Fatal(err)
				}
				undelete := func(_ context.Context, _ trash.Wanted) (trash.Restored, error) {
					r.events = append(r.events, "restore latest")
					return trash.Restored{Files: 1}, nil
				}
				scripts := map[string]controller.Script{ServiceRestoreKind: ServiceRestoreScript(undelete)}
				ended = r.goOn("/db", life, scripts) == nil
				r.ok(r.goOn("/db", immortal, scripts))
				if got := strings.Join(slices.Compact(r.events), ", "); got != "pause, restore latest, resume" {
					t.Fatalf("after %d calls: %s", life, got)
				}
			})
			ended = ended || os.Geteuid() != 0
		}
	}
}

func TestARestoreFromTheTrashTakesNoEarlierDeletions(t *testing.T) {
	play(t, func(r *rig) {
		order := lastSnapshot
		order.Deleted = true
		r.watchRestores(snapshot.Restored{}, nil)
		command, cancel := context.WithTimeout(r.Context(), time.Second)
		defer cancel()
		_, _ = r.RestoreService(command, order, nil) // it is interrupted
		first, kill := context.WithCancel(r.Context())
		defer kill()
		undelete := func(_ context.Context, w trash.Wanted) (trash.Restored, error) {
			r.events = append(r.events, "undelete")
			kill()
			return trash.Restored{Files: 1}, os.MkdirAll(w.Path, 0o700)
		}
		scripts := map[string]controller.Script{ServiceRestoreKind: ServiceRestoreScript(undelete)}
		if r.Changes.Resume(first, "/db", scripts) == nil {
			t.Fatal("the first member has lived")
		}
		err := r.goOn("/db", immortal, scripts)
		if got := strings.Join(r.events, ", "); got != "pause, undelete" || !strings.Contains(fmt.Sprint(err), "files may be missing") {
			t.Errorf("%v after %s", err, got)
		}
	})
}

func TestNothingIsReplacedUnderARestoreOfServices(t *testing.T) {
	play(t, func(r *rig) {
		ctx, cancel := context.WithTimeout(r.Context(), time.Second)
		defer cancel()
		_, _ = r.RestoreService(ctx, ServiceRestore{Services: []string{"/all/db", "/all/cache"}, Path: []byte("/all")}, nil) // it is interrupted
		for path, refused := range map[string]bool{"/all": true, "/all/db": true, "/all/cache/dump": true, "/all/dbs": false, "/other": false} {
			if err := CheckAtRest(r.Context(), r.Call, r.Mount, path); (err != nil) != refused {
				t.Errorf("%s: %v", path, err)
			}
		}
	})
}

func TestAnIncompleteRestoreOfAServiceNamesWhatIsMissing(t *testing.T) {
	result := snapshot.Restored{Done: true, Missing: 2000, Before: "before"}
	for range result.Missing {
		result.MissingFiles = append(result.MissingFiles, snapshot.MissingFile{Path: "/db/" + rand.Text()})
	}
	play(t, func(r *rig) {
		r.watchRestores(result, func(snapshot.Wanted) {})
		out, err := r.RestoreService(r.Context(), lastSnapshot, nil)
		if !strings.Contains(fmt.Sprint(err), "cannot be restored whole") || out.Snapshot == nil {
			t.Fatalf("%+v, %v", out, err)
		}
		if s := out.Snapshot; s.Missing != 2000 || len(s.MissingFiles) < 100 || s.Before != "before" || slices.Contains(r.events, "resume") {
			t.Errorf("%d missing, %d named, after %q", s.Missing, len(s.MissingFiles), r.events)
		}
	})
}

func TestOnlyAPersonStartsAServiceThatLacksFiles(t *testing.T) {
	play(t, func(r *rig) {
		r.watchRestores(snapshot.Restored{Done: true, Missing: 1}, func(snapshot.Wanted) {})
		_, err := r.RestoreService(r.Context(), lastSnapshot, nil)
		if !strings.Contains(fmt.Sprint(err), "honeyant service restart "+r.Mount+"/db") {
			t.Errorf("it names no next step: %v", err)
		}
		if r.goOn("/db", immortal, map[string]controller.Script{ServiceRestoreKind: ServiceRestoreScript(nil)}) == nil {
			t.Error("another member ends the restore")
		}
		r.ok(CheckAtRest(r.Context(), r.Call, r.Mount, "/db")) // another snapshot may be restored
		for path, want := range map[string]string{"/": "/db", "/db/table": "/db", "/dbs": ""} {
			if got := strings.Join(StillStopped(r.Context(), r.Call, path), " "); got != want {
				t.Errorf("after a restore of %s, %q is said to be stopped", path, got)
			}
		}
		r.ok(CheckWhole(r.Context(), r.Call, "/other"))
		if err := CheckWhole(r.Context(), r.Call, "/db"); !strings.Contains(fmt.Sprint(err), "honeyant service restart") {
			t.Errorf("its removal names no next step: %v", err)
		}
		for _, c := range []struct {
			path    string
			started int
			events  string
		}{
			{"/other", 0, "pause, restore latest"},
			{"/db", 1, "pause, restore latest, resume"},
			{"/db", 0, "pause, restore latest, resume"},
		} {
			started, err := StartIncomplete(r.Context(), r.Changes, c.path)
			if got := strings.Join(r.events, ", "); err != nil || len(started) != c.started || got != c.events {
				t.Errorf("%+v: it starts %q after %s: %v", c, started, got, err)
			}
		}
	})
}

func TestAServiceThatLacksFilesIsRemovedIfNoRecordCanKeepItStopped(t *testing.T) {
	play(t, func(r *rig) {
		r.watchRestores(snapshot.Restored{Done: true, Missing: 1}, func(snapshot.Wanted) {})
		r.Changes.Call = func(ctx context.Context, method string, params, reply any) error {
			if method == "registry.put" {
				return honeyant.NoSpace
			}
			return r.Call(ctx, method, params, reply)
		}
		_, err := r.RestoreService(r.Context(), lastSnapshot, nil)
		if !errors.Is(err, ErrRemoved) || !slices.Equal(r.proposed.Drop, []string{"services/db"}) || slices.Contains(r.events, "resume") {
			t.Errorf("%v after %q and %+v", err, r.events, r.proposed)
		}
	})
}
