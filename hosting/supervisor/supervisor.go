// A Standby is one machine's part in a service of the colony: `honeyant service run`.
//
// A machine that stands by gets the service when another fails, perhaps months later. So it stands
// by only while it can run the present definition and its root allows that. Otherwise it tells its
// daemon what it lacks, and looks again. A process serves one version of a definition, and then
// ends; its supervisor starts the next.

package supervisor

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/agent"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/internal/worker"
)

const (
	// lookPace is the time between looks at the machine. The runner wakes at each pulse anyway.
	lookPace = worker.Pulse
	// reportDeadline bounds a report to the daemon.
	reportDeadline = 5 * time.Second
)

// Machine is what a Standby looks at. See Host.
type Machine interface {
	// Allowed reports whether its root lets it run the colony's services.
	Allowed() bool
	// Lacks returns why it cannot start the service now.
	Lacks(ctx context.Context, s *spec.Service) []spec.Problem
	// Runs reports whether it has the service's processes.
	Runs() bool
	// Answers reports whether they serve.
	Answers(s *spec.Service) bool
}

// Standby follows one definition.
type Standby struct {
	Registry registry.Client
	Path     string // from the volume's root
	Machine  Machine
	Report   func(context.Context, spec.ServiceReport) error
	Say      func(string)
	// Describe completes each report. A machine that is Preparing does not begin to stand by.
	Describe func(context.Context, *spec.Service, *spec.ServiceReport) // may be nil
	// Wake brings the next look forward. It may be nil.
	Wake <-chan struct{}

	told   spec.ServiceReport
	toldAt time.Time
	next   atomic.Pointer[spec.Service]
}

// The reasons for an end that are no failure.
var (
	ErrChanged   = errors.New("the service was changed or removed")
	errWithdrawn = errors.New("this machine no longer allows services")
	errUnable    = errors.New("this machine can no longer stand by")
)

// Run calls serve once the machine can run the service. It ends serve's context when the machine
// must stop, and returns what serve does.
func (s *Standby) Run(ctx context.Context, serve func(context.Context, *spec.Service) error) error {
	def, version, err := s.open(ctx)
	if err != nil {
		return err
	}
	if def.Release.InCopies() { // the next process is a runner for those
		return ErrChanged
	}
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	go s.watchDefinition(ctx, def, version, stop)
	go s.watchAllowed(ctx, stop)
	able, looked := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(looked)
		s.look(ctx, def, version, able, stop)
	}()
	select {
	case <-able:
		err = serve(ctx, def)
	case <-ctx.Done():
	}
	why := context.Cause(ctx)
	if why != nil && !errors.Is(why, context.Canceled) {
		s.Say("stopped: " + why.Error())
	}
	stop(nil)
	select {
	case <-looked:
	case <-time.After(reportDeadline): // a look waits for the mount
	}
	return err
}

// Next returns the newer definition for which Run has ended, or nil.
func (s *Standby) Next() *spec.Service { return s.next.Load() }

// NextRelease returns that of Next, or zero.
func (s *Standby) NextRelease() spec.Release { return cmp.Or(s.Next(), &spec.Service{}).Release }

func (s *Standby) noteNext(e registry.Entry) {
	var next spec.Service
	unread := json.Unmarshal(e.Value, &next)
	if unread == nil {
		s.next.Store(&next)
	}
}

// open waits for the colony, and returns the definition.
func (s *Standby) open(ctx context.Context) (*spec.Service, uint64, error) {
	if !s.Machine.Allowed() {
		return nil, 0, honeyant.E("", honeyant.Permission, "", errors.New("this machine does not allow services. Run here: honeyant node allow services"))
	}
	for first := true; ; first = false {
		e, err := s.Registry.Get(ctx, spec.ServiceKey(s.Path))
		switch {
		case err == nil && e.Version == 0:
			return nil, 0, honeyant.E("", honeyant.NotExist, "", errors.New("the colony has no such service; see: honeyant service ls"))
		case err == nil:
			def := &spec.Service{}
			return def, e.Version, json.Unmarshal(e.Value, def)
		case !errors.Is(err, honeyant.Unavailable):
			return nil, 0, err
		case first:
			s.Say("waiting for the colony: " + honeyant.Plain(err))
		}
		if err := wait.For(ctx, lookPace); err != nil {
			return nil, 0, err
		}
	}
}

// watchDefinition stops nothing while the colony does not answer. The runner decides that.
func (s *Standby) watchDefinition(ctx context.Context, def *spec.Service, version uint64, stop func(error)) {
	key := spec.ServiceKey(s.Path)
	s.Registry.Follow(ctx, key, func(ctx context.Context) error {
		e, err := s.Registry.Get(ctx, key)
		if err == nil && e.Version != version {
			agent.AwaitDrain(ctx, s.Registry, def, e)
			s.noteNext(e)
			stop(ErrChanged)
		}
		return err
	}, nil)
}

// watchAllowed is apart from look, which may wait for the mount.
func (s *Standby) watchAllowed(ctx context.Context, stop func(error)) {
	for wait.For(ctx, worker.Align(lookPace)) == nil {
		if !s.Machine.Allowed() {
			stop(errWithdrawn)
		}
	}
}

// look closes able when nothing is lacking. A later lack ends only a wait: a server whose package
// is being upgraded goes on.
func (s *Standby) look(ctx context.Context, def *spec.Service, version uint64, able chan<- struct{}, stop func(error)) {
	r := spec.ServiceReport{Path: s.Path, Version: version}
	for ; ctx.Err() == nil; due(ctx, worker.Align(lookPace), s.Wake) {
		var lacks []spec.Problem
		runs := s.Machine.Runs()
		if !runs {
			lacks = s.Machine.Lacks(ctx, def)
			runs = s.Machine.Runs()
		}
		if runs || ctx.Err() != nil { // it has taken its own port meanwhile, or the look was cut short
			lacks = nil
		}
		answered := r.Answers
		r = spec.ServiceReport{Path: s.Path, Version: version, Lacks: lacks}
		if s.Describe != nil {
			s.Describe(ctx, def, &r)
		}
		r.Answers = runs && !r.Preparing && (answered || s.Machine.Answers(def))
		s.tell(ctx, r)
		switch {
		case len(lacks) > 0 && able == nil:
			stop(errUnable)
		case len(lacks) == 0 && !r.Preparing && able != nil && ctx.Err() == nil:
			close(able)
			able = nil
		}
	}
	r.Answers = false
	s.tell(ctx, r)
}

// tell reports each change, and repeats the report for a daemon that has restarted.
func (s *Standby) tell(ctx context.Context, r spec.ServiceReport) {
	if !reflect.DeepEqual(r.Lacks, s.told.Lacks) {
		for _, l := range r.Lacks {
			s.Say(fmt.Sprintf("cannot stand by: %s. %s", l.Text, l.Do))
		}
	}
	if reflect.DeepEqual(r, s.told) && time.Since(s.toldAt) < spec.ServiceReportPace {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), reportDeadline)
	defer cancel()
	s.told, s.toldAt = r, time.Now()
	if s.Report(ctx, r) != nil {
		s.toldAt = time.Time{}
	}
}
