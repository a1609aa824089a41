// This file reads from the registry which releases of an application are to run.

package copies

import (
	"context"
	"encoding/json"
	"sync"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
)

// Registry is the leader's own copy of it.
type Registry struct {
	Version func(ctx context.Context, key string) (uint64, error)
	Get     func(ctx context.Context, key string) (registry.Entry, error)
	List    func(ctx context.Context, prefix string) ([]registry.Entry, error)

	admitted sync.Map // by application: the definition whose release is known to be admitted
}

type definition struct {
	version uint64
	release spec.Release
}

// Wanted reads the changes only while a release is on trial. A mark is stored before its
// definition, and stays when that is taken back, so the definition is read first.
func (r *Registry) Wanted(ctx context.Context, app string) (Wanted, error) {
	key := spec.ServiceKey(spec.AppDir(app))
	version, err := r.Version(ctx, key)
	if err != nil {
		return Wanted{}, err
	}
	if known, found := r.admitted.Load(app); found && known.(definition).version == version {
		live := known.(definition).release
		return Wanted{Live: live, Admitted: live}, nil
	}
	e, err := r.Get(ctx, key)
	var def spec.Service
	if err != nil || json.Unmarshal(e.Value, &def) != nil || !def.Release.InCopies() {
		r.admitted.Delete(app)
		return Wanted{}, err
	}
	changes, err := r.List(ctx, spec.ChangePrefix)
	if err != nil {
		return Wanted{}, err
	}
	for _, stored := range changes {
		var c spec.Change
		_ = json.Unmarshal(stored.Value, &c) // a damaged record must not keep a release from serving
		if c.HoldsBack(def.Release) {
			return Wanted{Live: def.Release, Admitted: c.Beside}, nil
		}
	}
	r.admitted.Store(app, definition{e.Version, def.Release})
	return Wanted{Live: def.Release, Admitted: def.Release}, nil
}
