// The leader compares a service's version at each report, which is too often to open the entry.
//
// Invariant: the result equals the Version that Store.Get returns.

package registrar

import (
	"context"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/meta"
)

// VersionOf returns the version of a key, or 0 if it is absent.
func VersionOf(ctx context.Context, state meta.Doer, key string) (uint64, error) {
	r, err := meta.Do(ctx, state, &meta.GetSetting{Name: registry.SettingPrefix + key})
	if err != nil {
		return 0, err
	}
	return version(r.Value), nil
}
