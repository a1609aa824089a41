package commands

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/admin"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/volume"
)

const (
	// lossAge is how long a loss is reported.
	lossAge = 24 * time.Hour
	// shownLosses is how many of them `status` lists.
	shownLosses = 3
)

// losses reports the writes that this machine has lost.
type losses struct {
	meta   meta.Doer // wherever the leader is
	mounts Mounts
}

// list lists recent losses, the newest first.
func (lo *losses) list(ctx context.Context, most int) (list []admin.LostWrite) {
	ctx, cancel := context.WithTimeout(ctx, leaderDeadline)
	defer cancel()
	for _, l := range lo.recent() {
		if len(list) == most {
			break
		}
		list = append(list, admin.LostWrite{Path: lo.path(ctx, l), At: l.At, Bytes: l.Bytes, Changes: l.Changes,
			Reason: strings.TrimPrefix(honeyant.Plain(l.Err), fmt.Sprintf("inode %d: ", l.Ino))})
	}
	return list
}

func (lo *losses) recent() []volume.Loss {
	v := lo.mounts.Current()
	if v == nil {
		return nil
	}
	all := v.LostWrites()
	if old := slices.IndexFunc(all, func(l volume.Loss) bool { return time.Since(l.At) > lossAge }); old >= 0 {
		all = all[:old]
	}
	return all
}

// path returns the path of a loss, if known. A file that was lost entirely has none.
func (lo *losses) path(ctx context.Context, l volume.Loss) string {
	name := l.Name
	at := l.Dir
	if name == "" {
		at = l.Ino
	}
	if p, err := meta.Do(ctx, lo.meta, &meta.Path{Volume: honeyant.MainVolume, Ino: at}); err == nil {
		return path.Join(p.Path, name)
	}
	if name == "" {
		return fmt.Sprintf("inode %d", l.Ino)
	}
	return name
}
