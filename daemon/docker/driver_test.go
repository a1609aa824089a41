package docker

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/volumes"
)

// rig is a driver on a machine "here", and a colony that has the volume "data". test/docker has the
// real colony and engines.
type rig struct {
	t *testing.T
	d *driver

	dir       string
	mountedAt time.Time
	away      bool // the colony does not answer
	volume    volumes.Volume
	owner     api.Ownership
	freeAt    time.Time   // another owner keeps the volume until then
	bound     volumes.Use // what the kernel shows of it
	opened    volumes.Use // by open files
	entered   bool        // the colony lists this machine as a user
	engine    int         // the PID that makes the calls
	refusal   error       // of a removal
	afterTake error
	empty     atomic.Bool // the volume has no file
	reserved  atomic.Bool // see volumes.Client.Fill
}

var container = volumes.UseBy("a mount", true)

func run(t *testing.T, test func(r *rig)) {
	synctest.Test(t, func(t *testing.T) {
		r := &rig{t: t, dir: t.TempDir(), volume: volumes.Volume{Name: "data"}}
		r.restart("first boot")
		test(r)
	})
}

func (r *rig) restart(boot string) {
	mount := func(string) (string, bool) { return "/srv/colony", !time.Now().Before(r.mountedAt) }
	r.d = newDriver(Options{Dir: r.dir, Daemon: r, Mount: mount, Log: slog.New(slog.DiscardHandler)}, boot)
	r.d.kernel = func(context.Context) (volumes.Kernel, error) {
		return volumes.Kernel{Bound: map[string]volumes.Use{"data": r.bound}}, nil
	}
}

func (r *rig) Call(_ context.Context, method string, params, result any) error {
	switch req, _ := params.(volumes.Request); {
	case r.away:
		return honeyant.Unavailable
	case method == "volumes.ls":
		*result.(*[]volumes.Volume) = []volumes.Volume{r.volume}
		return nil
	case method == "volumes.remove":
		return r.refusal
	case method == "volumes.enter":
		if r.d.counted(req.Name).Or(r.bound).Need == volumes.Nothing {
			r.t.Error("the driver enters a volume before its use shows")
		}
		r.entered = true
		return nil
	case method == "volumes.leave":
		left := r.d.counted(req.Name).Or(r.bound).Or(r.opened)
		r.entered = r.entered && left.Need != volumes.Nothing
		*result.(*volumes.Use) = left
		return nil
	case method == "volumes.fill":
		r.reserved.CompareAndSwap(false, r.empty.Load())
		*result.(*bool) = r.empty.Load()
		return nil
	case method == "volumes.filled":
		r.reserved.Store(false)
		return nil
	case method != "volumes.get":
		return errors.New("unexpected " + method)
	case req.Name != r.volume.Name:
		return honeyant.NotExist
	}
	*result.(*volumes.Volume) = r.volume
	return nil
}

func (r *rig) Ownership(context.Context, string) (api.Ownership, error) {
	if r.away {
		return api.Ownership{}, honeyant.Unavailable
	}
	r.owner.Silent = r.owner.Node != "" && !r.owner.Mine && !time.Now().Before(r.freeAt)
	return r.owner, nil
}

func (r *rig) TakeOwnership(_ context.Context, _, holder string, force bool) (api.Ownership, error) {
	if force {
		r.t.Error("the driver takes a volume by force")
	}
	if !r.owner.Mine && time.Now().Before(r.freeAt) {
		return api.Ownership{}, honeyant.Conflict
	}
	r.owner = api.Ownership{Node: "n1", Name: "here", Mine: true, Holder: holder}
	return r.owner, r.afterTake
}

func (r *rig) ReleaseOwnership(context.Context, string, uint64) error {
	r.owner = api.Ownership{}
	return nil
}

func (r *rig) takenFor(d time.Duration) {
	r.owner, r.freeAt = api.Ownership{Node: "n2", Name: "there", Holder: holder}, time.Now().Add(d)
}

// ask makes a call as the engine does. Its error must contain want; "" means none.
func (r *rig) ask(call, body, want string) (answer reply) {
	r.t.Helper()
	w := httptest.NewRecorder()
	ctx := context.WithValue(r.t.Context(), callerKey{}, r.engine)
	r.d.ServeHTTP(w, httptest.NewRequestWithContext(ctx, http.MethodPost, "/VolumeDriver."+call, strings.NewReader(body)))
	err := json.Unmarshal(w.Body.Bytes(), &answer)
	if err != nil || (answer.Err == "") != (want == "") || !strings.Contains(answer.Err, want) || want != "" && answer.Mountpoint != "" {
		r.t.Fatalf("%s %s: %s, want the error %q", call, body, w.Body, want)
	}
	return answer
}

func use(id string) string { return fmt.Sprintf(`{"Name":"data","ID":%q}`, id) }

func (r *rig) owned(want bool, when string) {
	r.t.Helper()
	if r.d.sweep(r.t.Context()); r.owner.Mine != want {
		r.t.Fatalf("%s: this machine owns the volume: %v", when, r.owner.Mine)
	}
}

func TestTheLastContainerReleases(t *testing.T) {
	run(t, func(r *rig) {
		if got := r.ask("Mount", use("a"), "").Mountpoint; got != "/srv/colony/volumes/data" {
			r.t.Error(got)
		}
		r.ask("Mount", use("b"), "")
		r.restart("first boot")
		r.ask("Unmount", use("a"), "")
		r.owned(true, "with one container left")
		if r.ask("Unmount", use("b"), ""); r.owner.Mine {
			r.t.Error("it is kept after the last container")
		}
	})
}

func TestVolumesWithoutAContainerAreReleased(t *testing.T) {
	for name, end := range map[string]func(r *rig){
		"a boot": func(r *rig) { r.restart("second boot") },
		"an Unmount without the colony": func(r *rig) {
			r.away = true
			r.ask("Unmount", use("a"), "")
			r.owned(true, "without the colony")
			r.away = false
		},
		"a crash of the engine": func(r *rig) {
			r.bound = container
			r.owned(true, "while the container runs")
			r.bound = volumes.Use{}
		},
		"a crash of the daemon while it takes the volume": func(r *rig) {
			r.ask("Unmount", use("a"), "")
			r.afterTake = errors.New("killed")
			r.ask("Mount", use("b"), "killed")
			r.restart("first boot")
		},
	} {
		run(t, func(r *rig) {
			r.ask("Mount", use("a"), "")
			r.owned(true, "while the container starts")
			end(r)
			r.owned(false, "after "+name)
		})
	}
}

func TestMountWaitsForTheOtherMachine(t *testing.T) {
	run(t, func(r *rig) {
		r.takenFor(ownerPatience + 5*time.Second)
		r.ask("Mount", use("a"), "in use on there; stop its container")
		r.ask("Mount", use("a"), "")
		r.owned(true, "after the wait")
	})
}

func TestASharedVolumeHasNoOwner(t *testing.T) {
	run(t, func(r *rig) {
		r.volume.Shared = true
		r.ask("Mount", use("a"), "")
		r.owned(false, "shared")
	})
}

func TestAnOldContainerDoesNotGetItsVolumeBack(t *testing.T) {
	run(t, func(r *rig) {
		r.ask("Mount", use("old"), "")
		r.takenFor(0)
		r.bound = container
		r.ask("Mount", use("new"), "a container from before still has it")
		r.owned(false, "while the old container runs")
		r.bound = volumes.Use{} // and its Unmount was lost
		r.ask("Mount", use("new"), "")
		r.ask("Unmount", use("new"), "")
		r.owned(false, "after the new container")
	})
}

func TestAnotherHolderOnThisMachineKeepsTheVolume(t *testing.T) {
	run(t, func(r *rig) {
		r.owner = api.Ownership{Node: "n1", Mine: true, Holder: "run"}
		r.ask("Mount", use("a"), "")
		if r.ask("Unmount", use("a"), ""); r.owner.Holder != "run" {
			r.t.Errorf("%+v", r.owner)
		}
	})
}

func TestCallsWaitForTheColony(t *testing.T) {
	run(t, func(r *rig) {
		r.ask("Get", use(""), "")
		r.restart("second boot")
		r.mountedAt = time.Now().Add(mountPatience + time.Minute)
		began := time.Now()
		r.ask("Get", `{"Name":"local"}`, "honeyant status")
		if v := r.ask("Get", use(""), "").Volume; v == nil || v.Name != "data" || time.Since(began) > namePatience+askPatience {
			r.t.Errorf("a known volume without the colony: %+v after %v", v, time.Since(began))
		}
		r.ask("Mount", use("a"), "the colony is not mounted")
		r.ask("Mount", use("a"), "")
		r.volume.Name = "other"
		r.ask("Get", use(""), "does not exist")
	})
}

func TestBadCalls(t *testing.T) {
	run(t, func(r *rig) {
		for _, call := range []string{"Create", "Get", "Path", "Mount", "Remove"} {
			r.ask(call, `{"Name":"../etc"}`, "no name for a volume")
		}
		r.ask("Create", `{"Name":"new","Opts":{"sise":"1GB"}}`, "did you mean size?")
		r.ask("Create", `{"Name":`, "unexpected EOF")
		r.ask("Snapshot", `{}`, "has no call")
		r.volume.Removing = true
		r.ask("Mount", use("a"), "docker volume rm data")
	})
}
