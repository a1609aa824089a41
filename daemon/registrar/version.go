// This file finds an entry's version without decrypting it, since the leader needs that for each
// report. The result equals the Version from Store.Get.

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
