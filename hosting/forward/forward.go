package forward

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/compose"
	"github.com/honeyant/honeyant/internal/rpc"
)

// Bytes is the memory that a connection takes without a loan: its window, a buffer and two stacks.
const Bytes = window + 4*frameBytes

// Route names the port of a service.
type Route struct {
	Path string `json:"path"` // from the volume's root
	Port int    `json:"port"`
	// Trial asks for the copies of the definition's release, even if another is served.
	Trial bool `json:"trial,omitempty"`
}

func (r Route) address() string { return spec.Service{Port: r.Port}.LocalAddress() }

// Options configure a Forwarder.
type Options struct {
	Self      honeyant.NodeID
	Network   rpc.Network
	Resolve   rpc.Resolver
	Loopback  Loopback
	Routes    func(context.Context) ([]Listing, error)
	Owner     func(ctx context.Context, path string) (honeyant.NodeID, error) // 0: nobody
	Most      int                                                             // connections at once
	Problems  func([]string)                                                  // gets all at each change
	Unreached func([]spec.Unreached)                                          // the same
	Log       *slog.Logger

	// Copies takes the place of Owner for an application in copies.
	Copies func(ctx context.Context, path string) (Targets, error)

	// Endpoints is compose.AllEndpoints. Locate turns a path on a mount into one in the volume.
	Endpoints func(context.Context) ([]compose.Endpoint, error)
	Locate    func(local string) (string, error)
	// Names returns spec.Neighbours.UserNames.
	Names func(context.Context) (map[uint32]string, error)
}

// Forwarder is one daemon's end of all forwarded connections. Safe for concurrent use.
type Forwarder struct {
	o     Options
	ctx   context.Context // of Run
	work  sync.WaitGroup  // Run waits for it
	stamp atomic.Uint64   // of the services, as last heard
	wake  chan struct{}   // 1: the stamp has changed

	waiting slots // connections
	fund    fund

	explaining slots // refused connections
	endpoints  endpoints
	names      userNames

	mu        sync.Mutex // guards all below
	listeners map[Route]*listener
	offers    map[Route]*offer
	out       map[honeyant.NodeID]*dial
	in        map[honeyant.NodeID]*link
	problems  map[string]string // by subject
	unreached map[*listener]spec.Unreached
	carried   map[Route]int // connections
	crowded   Route         // the last that found no room
}

// New makes a forwarder. Nothing runs before Run.
func New(o Options) *Forwarder {
	return &Forwarder{o: o, wake: make(chan struct{}, 1), carried: map[Route]int{}, waiting: make(slots, mostWaiting),
		listeners: map[Route]*listener{}, offers: map[Route]*offer{}, out: map[honeyant.NodeID]*dial{},
		in: map[honeyant.NodeID]*link{}, problems: map[string]string{}, unreached: map[*listener]spec.Unreached{},
		explaining: make(slots, mostExplained), fund: fund{free: o.Most * Bytes / fundShare}}
}

// Run forwards until ctx ends. Without services it has no timer and sends nothing.
func (f *Forwarder) Run(ctx context.Context) {
	f.ctx = ctx
	defer f.work.Wait()
	l := f.o.Network.Listen(rpc.ProtoForward)
	context.AfterFunc(ctx, func() { l.Close() })
	f.work.Go(func() { f.followRoutes(ctx) })
	for {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		f.work.Go(func() { f.serveLink(ctx, conn) })
	}
}

// setProblem replaces the problem of a subject. An empty text ends it.
func (f *Forwarder) setProblem(subject, text string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.problems[subject] == text {
		return
	}
	delete(f.problems, subject)
	if text != "" {
		f.problems[subject] = text
		f.o.Log.Warn(text)
	}
	f.o.Problems(slices.Sorted(maps.Values(f.problems)))
}

// slots is a semaphore that never waits.
type slots chan struct{}

func (s slots) take() bool {
	select {
	case s <- struct{}{}:
		return true
	default:
		return false
	}
}

func (s slots) give() { <-s }
