package handlers

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/volumes"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/internal/wait"
)

// MethodUse asks a node whether its machine uses the named volume: a volumes.Use as JSON.
const MethodUse = cluster.MethodFree + 17

const (
	// A removal waits this long for the answer of a machine that has said that it uses the volume,
	// and of any other.
	userDeadline      = 10 * time.Second
	bystanderDeadline = 3 * time.Second

	// The kernel reports the closed files of an ended container a moment later.
	closeDeadline = 3 * time.Second
	closePoll     = 20 * time.Millisecond
)

// volumeUses answers "is the volume in use?", for this machine and for the colony.
type volumeUses struct {
	self    honeyant.NodeID
	counted func(name string) volumes.Use // by the Docker driver
	devices func(context.Context) ([]uint32, error)
	control rpc.Caller
	known   func() *honeyant.Map
	mounts  Mounts
	owners  *ownerCommands
}

// here returns this machine's use of a volume. It waits up to closing for files that no process has
// any more. An error means doubt.
func (vu *volumeUses) here(ctx context.Context, name string, closing time.Duration) (volumes.Use, error) {
	use := vu.counted(name)
	if use.Need == volumes.Ownership {
		return use, nil
	}
	kernel, unsure := volumes.AskKernel(ctx, vu.devices)
	if use = use.Or(kernel.Bound[name]); use.Need == volumes.Ownership {
		return use, nil
	}
	opened, err := kernel.Opened(name)
	if use = use.Or(opened); use.Need == volumes.Ownership {
		return use, nil
	}
	if unsure = cmp.Or(unsure, err); vu.mounts.Current() == nil {
		return use, unsure
	}
	// Mappings, exports and detached mounts have files open too. Only the daemon knows them.
	f, err := vu.owners.find(ctx, api.OwnerRequest{Path: volumePath(name).Path, InVolume: true})
	if errors.Is(err, honeyant.NotExist) || err == nil && (f.Owner.ID == 0 || f.Owner.Dir != f.Ino) {
		return use, unsure
	} else if err != nil {
		return use, err
	}
	for began := time.Now(); ; {
		open, writing := f.owners.Opened(f.Owner.ID)
		if !open {
			return use, unsure
		}
		if !writing || time.Since(began) >= closing || wait.For(ctx, closePoll) != nil {
			return use.Or(volumes.UseBy("an open file", writing)), unsure
		}
	}
}

// serve answers MethodUse.
func (vu *volumeUses) serve(ctx context.Context, name []byte) ([]byte, error) {
	if err := volumes.CheckName(string(name)); err != nil {
		return nil, err
	}
	use, err := vu.here(ctx, string(name), 0)
	if err != nil && use.Need == volumes.Nothing {
		return nil, err
	}
	return json.Marshal(use)
}

// nowhere returns Conflict if any machine uses a volume. A machine for which likely is true must
// say that it does not, unless the colony has given it up.
func (vu *volumeUses) nowhere(ctx context.Context, name string, likely func(id string) bool) error {
	colony := vu.known()
	if colony == nil {
		return volumeError(honeyant.Unavailable, name, "this machine does not know the others yet")
	}
	refusals := make([]error, len(colony.Nodes))
	var asked sync.WaitGroup
	for i, n := range colony.Nodes {
		must := n.ID == vu.self || likely(n.ID.String()) && n.State != honeyant.NodeOut
		if n.State != honeyant.NodeRemoved && (must || n.State == honeyant.NodeUp) {
			asked.Go(func() { refusals[i] = vu.ask(ctx, n, name, must) })
		}
	}
	asked.Wait()
	return cmp.Or(append(refusals, ctx.Err())...)
}

func (vu *volumeUses) ask(ctx context.Context, n honeyant.Node, name string, must bool) (err error) {
	deadline := bystanderDeadline
	if must {
		deadline = userDeadline
	}
	ctx, cancel := context.WithTimeout(ctx, deadline)
	defer cancel()
	var answer []byte
	if n.ID == vu.self {
		answer, err = vu.serve(ctx, []byte(name))
	} else {
		answer, err = vu.control.Call(ctx, n.ID, MethodUse, []byte(name))
	}
	var use volumes.Use
	if err == nil {
		err = json.Unmarshal(answer, &use)
	}
	switch who := cmp.Or(n.Name, n.ID.String()); {
	case use.Need != volumes.Nothing:
		return errInUse(name, who, use.By)
	case err == nil || !must:
		return nil
	default:
		return volumeError(honeyant.Conflict, name, "it may be in use on %s, which does not answer (%s); wait until `honeyant status` shows it up or out, or %s",
			who, honeyant.Plain(err), vu.byHand(name))
	}
}

func errInUse(name, machine, by string) error {
	return volumeError(honeyant.Conflict, name, "it is in use on %s, by %s; stop that first", machine, by)
}

// byHand is the way out for a person who knows better.
func (vu *volumeUses) byHand(name string) string {
	return fmt.Sprintf("delete it yourself on a machine with a mount: honeyant owner take %s && rm -r %[1]s", path.Join(vu.owners.paths.anyMount(), volumes.Dir, name))
}
