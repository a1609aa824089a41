// This file keeps a service from leaving data behind on a machine. The runner's DataWatch notices
// writes to the local disk, and says whether the machine may stand by. Launch runs before each
// start: it moves data in on request, mounts or links them, and then becomes the command.
//
// The command starts with the data and images with which it last ran, or not at all. The original
// of moved data is never deleted or changed.

package supervisor

import (
	"context"
	"errors"
	"syscall"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/compose"
	"github.com/honeyant/honeyant/internal/wait"
)

const (
	// callDeadline bounds a call to the colony, with its repetitions.
	callDeadline = 30 * time.Second
	retryPace    = 500 * time.Millisecond
)

// Service is a service on this machine.
type Service struct {
	// Call is api.Client.Call.
	Call    func(ctx context.Context, method string, params, result any) error `json:"-"`
	Say     func(string)                                                       `json:"-"`
	Path    string                                                             // from the volume's root
	Dir     string                                                             // on the mount
	NodeDir string

	Self    spec.DataMachine
	Version uint64   // of the definition
	Command []string // empty for a recipe
	User    *syscall.Credential
	UserEnv []string
	Release spec.Release
	Opening spec.Opening
}

// call outlasts a change of leader.
func (s *Service) call(ctx context.Context, method string, params, result any) error {
	ctx, cancel := context.WithTimeout(ctx, callDeadline)
	defer cancel()
	for {
		err := s.Call(ctx, method, params, result)
		if !errors.Is(err, honeyant.Unavailable) || wait.For(ctx, retryPace) != nil {
			return err
		}
	}
}

// Load returns the service's record.
func (s *Service) Load(ctx context.Context) (*spec.DataRecord, error) {
	return spec.LoadData(ctx, registry.Client{Call: s.call}, s.Path)
}

func (s *Service) update(ctx context.Context, edit func(*spec.DataRecord) error) (*spec.DataRecord, error) {
	return spec.UpdateData(ctx, registry.Client{Call: s.call}, s.Path, edit)
}

// change is update for an edit that cannot fail.
func (s *Service) change(ctx context.Context, edit func(*spec.DataRecord)) (*spec.DataRecord, error) {
	return s.update(ctx, func(r *spec.DataRecord) error {
		edit(r)
		return nil
	})
}

func (s *Service) owner(ctx context.Context) (o api.Ownership, err error) {
	err = api.OwnerGetMethod.Call(ctx, s.call, api.OwnerRequest{Path: s.Path, InVolume: true}, &o)
	return o, err
}

func learnSelf(ctx context.Context, s *Service) error {
	var status api.Status
	if err := api.StatusMethod.Query(ctx, s.call, &status); err != nil {
		return err
	}
	s.Self = spec.DataMachine{ID: status.Self, Name: status.Self}
	for _, n := range status.Nodes {
		if n.ID == status.Self && n.Name != "" {
			s.Self.Name = n.Name
		}
	}
	return nil
}

// line returns nil unless the command is Compose's.
func (s *Service) line() *compose.Line {
	l := compose.Parse(s.Dir, s.Command)
	if l != nil {
		l.User, l.Env = s.User, s.UserEnv
	}
	return l
}

func (s *Service) project() compose.Project {
	if len(s.Command) == 0 {
		return compose.Project{}
	}
	return compose.Of(s.Dir, s.Command)
}

func (s *Service) step(args ...string) string { return spec.DataCommand(s.Dir, args...) }
