package snapshot

import (
	"context"
	"fmt"
	"path"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/human"
	"github.com/honeyant/honeyant/meta"
)

// MissingFile is a restored file that is not as it was at one moment.
type MissingFile struct {
	Path string `json:"path"` // from the volume's root
	Why  string `json:"why"`
}

// maxMissingBytes bounds the paths of a restore's missing files.
const maxMissingBytes = 64 << 10

// checkData notes the files of a clone that the snapshot does not have whole.
func checkData(ctx context.Context, k *Manager, b *bringing, dir honeyant.Ino, part string) error {
	listed := 0
	miss := func(below, why string) {
		k.mu.Lock()
		defer k.mu.Unlock()
		at := path.Join(b.to, below)
		if k.restore.Missing++; listed < maxMissingBytes {
			k.restore.MissingFiles, listed = append(k.restore.MissingFiles, MissingFile{at, why}), listed+len(at)+len(why)
		}
	}
	for _, mixed := range b.found.Mixed {
		if at := path.Join(path.Dir(b.found.Path), mixed); within(at, b.from) { // they begin with its last name
			miss(strings.TrimPrefix(at, b.from), "it changed while the snapshot was made, and may mix several moments")
		}
	}
	if len(b.found.Mixed) == maxMixed {
		miss("", "more files changed while the snapshot was made than it lists")
	}
	if k.o.Gone == nil {
		return nil
	}
	lacks := func(below string, lost, size uint64) {
		miss(below, fmt.Sprintf("%s of its %s are lost", human.Size(int64(lost)), human.Size(int64(size))))
	}
	top, err := k.lookup(ctx, dir, part)
	switch {
	case err != nil:
	case top.IsDir():
		err = meta.WalkUnreadable(ctx, k.o.State, k.o.Volume, top.Ino, k.o.Gone, func(f *meta.WalkedFile, lost uint64) {
			if lost > 0 {
				lacks(f.Path(), lost, f.Attr.Size)
			}
		})
	case top.IsFile():
		var lost uint64
		if lost, err = meta.UnreadableBytes(k.o.State, k.o.Volume, top.Ino, k.o.Gone); lost > 0 {
			lacks("", lost, top.Size)
		}
	}
	return err
}
