package volume

import (
	"context"
	"errors"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/ledger"
	"github.com/honeyant/honeyant/volume/buffers"
	"github.com/honeyant/honeyant/volume/localstate"
	"github.com/honeyant/honeyant/volume/losses"
)

// Restore does what an earlier process had acknowledged to programs and not stored: changes of
// names and attributes, which Options.Ledger has, are known to the leader when it returns, and
// bytes, which left has, are written again. It is to be called before programs are. What cannot be
// restored is lost, see LostWrites and TellLost.
func (v *Volume) Restore(ctx context.Context, left *buffers.Left) error {
	if err := v.state.Flush(ctx); err != nil {
		return v.fault(ctx, "volume.Restore", "", err)
	}
	if left == nil {
		return nil
	}
	files := map[uint64]*File{} // nil: it was deleted, and nobody has it open
	defer func() {
		for _, f := range files {
			if f != nil {
				_ = f.Release(ctx, 0) // Sync tells what is lost
			}
		}
	}()
	for _, run := range left.Runs {
		f, known := files[run.Ino]
		if !known {
			var err error
			f, err = v.Open(ctx, honeyant.Ino(run.Ino), OpenFlags{Write: true})
			if err != nil && !errors.Is(err, honeyant.NotExist) && !errors.Is(err, honeyant.Stale) {
				return err
			}
			files[run.Ino] = f
		}
		if f == nil {
			continue
		}
		if err := f.restore(ctx, &run); err != nil {
			return err
		}
	}
	return nil
}

func (f *File) restore(ctx context.Context, run *buffers.Run) error {
	for n := 0; n < len(run.Data); {
		wrote, err := f.WriteAt(ctx, run.Data[n:], run.Off+int64(n), WriteFlags{At: true, Cached: true, KillPriv: run.KillPriv})
		if err != nil {
			return err
		}
		n += wrote
	}
	if run.KeepTimes {
		f.in.mu.Lock()
		defer f.in.mu.Unlock()
		f.in.timesSet = len(f.in.dirty) > 0
		f.in.dirty.KeepTimes()
	}
	return nil
}

// TellLost tells those who have a file open that something of it is lost, which an earlier process
// had acknowledged.
func (v *Volume) TellLost(ino honeyant.Ino) {
	in := v.hold(ino)
	defer in.release()
	in.mu.Lock()
	defer in.mu.Unlock()
	in.locks = 0
	in.recordLoss(losses.Loss{Err: honeyant.E("volume.Restore", honeyant.Unavailable, in.object(), honeyant.Fenced)})
}

// Done reports whether an earlier process has carried out a program's call (localstate.RequestKey),
// and which inode that made, 0 for none.
func (v *Volume) Done(request uint64) (made honeyant.Ino, ok bool) { return v.state.Done(request) }

// RequestKey is localstate's.
type RequestKey = localstate.RequestKey

// Flushing is localstate's.
func Flushing(l *ledger.Ledger) (slot uint32, seq uint64, ok bool) { return localstate.Flushing(l) }
