package container

import (
	"context"
	"fmt"
	"time"

	"github.com/honeyant/honeyant/api"
)

// healthDeadline is less than the 30 s after which an engine gives up on a health check.
const healthDeadline = 20 * time.Second

// Health returns an error unless the daemon in dir answers, and has all its mounts.
func Health(ctx context.Context, dir string) error {
	ctx, cancel := context.WithTimeout(ctx, healthDeadline)
	defer cancel()
	var m api.MountsStatus
	err := api.MountsMethod.Query(ctx, api.NewClient(dir).Call, &m)
	if err == nil && len(m.Missing) > 0 {
		return fmt.Errorf("%s is not mounted: %s", m.Missing[0].Path, m.Missing[0].Reason)
	}
	return err
}
