// A thumbnail must not outlive its picture for long, also if nobody visits the drive. So each drive
// offers to sweep, and the store lets one gateway a day do it.

package gateway

import (
	"context"
	"time"

	"github.com/honeyant/honeyant/drive/thumbnails"
	"github.com/honeyant/honeyant/internal/wait"
)

// sweepThumbnails runs until the configuration ends. Its first pause is short, since reloads may
// come more often than hourly.
func (m *davModule) sweepThumbnails(ctx context.Context) {
	for pause := time.Minute; wait.For(ctx, pause) == nil; pause = time.Hour {
		if err := thumbnails.StoreOf(m.colony(), m.Root).Sweep(ctx, time.Now()); err != nil && ctx.Err() == nil {
			m.log.Warn("thumbnails of deleted pictures may be left", "root", m.Root, "error", err)
		}
	}
}
