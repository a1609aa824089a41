// This file handles a directory that an unwatched command or a removed service has used before.
// Knowledge of its data is inherited, but permission to lose them is not.

package supervisor

import (
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"syscall"

	"github.com/honeyant/honeyant/api/spec"
)

// introduce precedes a runner's first take. So an owner before the first call was an older runner.
func (s *Service) introduce(ctx context.Context) error {
	info, err := os.Lstat(s.Dir)
	if err != nil {
		return err
	}
	identity := fmt.Sprintf("%d-%.8x", info.Sys().(*syscall.Stat_t).Ino, sha256.Sum256(fmt.Appendf(nil, "%q", s.Command)))
	owner, err := s.owner(ctx)
	if err != nil {
		return err
	}
	_, err = s.change(ctx, func(r *spec.DataRecord) {
		if r.Identity == "" {
			r.Unwatched = owner.Epoch != 0 && len(s.Command) > 0 && s.line() == nil
		}
		if r.Removed && r.Identity != identity {
			succeed(r)
		}
		r.Identity, r.Removed = identity, false
	})
	return err
}

// succeed passes a record on to another service.
func succeed(r *spec.DataRecord) {
	r.Generation++
	r.Ignored = nil
	r.Move, r.Failure = false, ""
	if len(r.Local) == 0 { // each machine is to tell again which volumes it has
		r.Last, r.Enrolled = spec.DataMachine{}, nil
	}
}

// Retire follows the removal of the definition. It returns the data that stay on local disks.
func (s *Service) Retire(ctx context.Context) ([]spec.DataItem, error) {
	r, err := s.Load(ctx)
	if err == nil && r.Identity != "" {
		r, err = s.change(ctx, func(r *spec.DataRecord) { r.Removed = true })
	}
	if err != nil {
		return nil, err
	}
	return r.Local, nil
}

// Confirm says that the record has all local data from before the upgrade.
func (s *Service) Confirm(ctx context.Context) error {
	_, err := s.change(ctx, func(r *spec.DataRecord) { r.Unwatched = false })
	return err
}

func (s *Service) unwatchedPast() spec.Problem {
	return spec.Problem{Text: "it has run before its writes were watched, so it may have unknown data on a local disk",
		Do: fmt.Sprintf("Move each such path in with `%s PATH`. When none is left: %s", s.step("--move-in"), s.step("--confirm"))}
}
