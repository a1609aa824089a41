//go:build linux && !desk

// This file opens and closes the firewall for `node allow` and `node deny`. Only the machine's own
// node does that, never one of a test or of the demo.

package main

import (
	"context"
	"fmt"
	"os"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/host/firewall"
)

// adjustFirewall returns sentences on what it has changed.
func adjustFirewall(ctx context.Context, o *options, named spec.AllowedRoles, allow bool) ([]string, error) {
	needs := firewall.Needs(named.Sites, named.Services)
	if len(needs) == 0 || o.dir != serviceDir || os.Geteuid() != 0 {
		return nil, nil
	}
	machine := firewall.Here(o.dir)
	if !allow {
		said, err := machine.Close(ctx, needs)
		if err != nil { // this must not keep a machine from leaving its colony
			printWarning(fmt.Sprintf("The firewall still has a rule of Honeyant's. Repeat the command to delete it. %v", err))
		}
		return said, nil
	}
	if o.isClient(ctx) {
		return nil, nil
	}
	said, err := machine.Open(ctx, needs)
	if err != nil {
		return said, fmt.Errorf("it is allowed, but the firewall could not be opened for it: %w", err)
	}
	return said, nil
}
