// This file prepares the restored sites, users and services, and lists the steps that are left. A
// trial restore must change nothing for the visitors of the real colony.

package daemon

import (
	"context"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/meta"
)

// forgetDNSProvider keeps a trial's gateways from replacing the real ones in the address records.
func forgetDNSProvider(ctx context.Context, d meta.Doer) error {
	_, err := meta.Do(ctx, d, &meta.PutSetting{Name: registry.SettingPrefix + spec.DNSProviderKey})
	return err
}

// listHostingSteps is the part of listSteps that concerns the registry.
func (c *restoreCheck) listHostingSteps(step func(what string, command ...string)) {
	has := func(prefix string) (found bool) {
		from := meta.SettingKey(registry.SettingPrefix + prefix)
		err := c.db.Scan(from, kv.PrefixEnd(from), func(_, _ []byte) bool {
			found = true
			return false
		})
		return found || err != nil // in doubt, give the advice
	}
	if has(registry.Users) {
		step("The users are those of the backup. Remove again each user, password and key that was taken away since.", "honeyant", "user", "ls")
	}
	kinds := spec.AllowedRoles{Sites: has(registry.Sites), Services: has(registry.Services)}.Words()
	if len(kinds) > 0 {
		step("Sites and services run only on machines that allow them. Agree on each new one, or add --allow to honeyant up.",
			append([]string{"honeyant", "node", "allow"}, kinds...)...)
	}
}
