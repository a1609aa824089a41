package handlers

import (
	"context"
	"fmt"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/parse"
	"github.com/honeyant/honeyant/meta"
)

// doubts names the options of a volume that do not give what they seem to. Docker shows no
// warning when it creates a volume, so they stay with it for as long as they apply.
func (vc *volumeCommands) doubts(ctx context.Context, d *volumeDir, size int64) string {
	var all []string
	if given, _ := parse.ReadSize(d.marker.SizeText); given.Doubt != "" && given.Bytes == size {
		all = append(all, "size: "+given.Doubt)
	}
	m, asked := vc.policies.known(), honeyant.Policy{Copies: uint8(d.marker.Copies)}
	if m != nil && asked.On(m).Copies < d.marker.Copies {
		now, err := meta.Do(ctx, vc.meta, &meta.GetPolicy{Volume: honeyant.MainVolume, Ino: d.attr.Ino})
		if err == nil {
			asked = now.Policy
		}
		if k := asked.On(m); k.Copies < k.Asked {
			all = append(all, fmt.Sprintf("copies=%d, but files get only %d until more machines share their disks", k.Asked, k.Copies))
		}
	}
	return strings.Join(all, "; ")
}
