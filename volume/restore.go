package volume

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/ledger"
	"github.com/honeyant/honeyant/meta/remote"
	"github.com/honeyant/honeyant/volume/buffers"
	"github.com/honeyant/honeyant/volume/localstate"
	"github.com/honeyant/honeyant/volume/losses"
)

var (
	errEarlierLoss = errors.New("changes or locks were lost before or during a restart of the daemon")
	errOvertaken   = errors.New("the file changed while this machine's daemon was not running")
)

// Restore stores what an earlier process had acknowledged to programs: the journal in
// Options.Ledger, then the written bytes in left. Call it before serving programs. Whatever cannot
// be restored is recorded as a loss of its file. After an error, try again with a new Volume.
func (v *Volume) Restore(ctx context.Context, left *buffers.Left) error {
	if err := v.state.Flush(ctx); err != nil {
		return fault(ctx, "volume.Restore", "", err)
	}
	if left == nil {
		return nil
	}
	byFile := map[honeyant.Ino][]buffers.Run{}
	for _, run := range left.Runs {
		byFile[honeyant.Ino(run.Ino)] = append(byFile[honeyant.Ino(run.Ino)], run)
	}
	for ino := range v.o.Ledger.All(noteContent, 0) {
		if byFile[honeyant.Ino(ino)] == nil {
			v.o.Ledger.Delete(ledger.Key{Kind: noteContent, ID: ino})
		}
	}
	for ino, runs := range byFile {
		f, err := v.Open(ctx, ino, OpenFlags{Write: true})
		if err == nil {
			defer f.Release(ctx, 0) // at the end, so that small files are stored together
			err = f.restore(ctx, runs)
		}
		switch kind := honeyant.KindOf(err); {
		case err == nil, kind == honeyant.NotExist, kind == honeyant.Stale: // deleted, and not open
		case kind == honeyant.Unavailable, ctx.Err() != nil:
			return err
		default:
			v.loseRuns(ino, runs, err)
		}
	}
	return v.Drain(ctx)
}

// restore writes runs again, unless that would overwrite another machine's work or leave a gap
// where a commit was lost.
func (f *File) restore(ctx context.Context, runs []buffers.Run) error {
	if !f.v.link.Current().Resumed() { // a new session: the old one's locks are gone
		return errEarlierLoss
	}
	key := ledger.Key{Kind: noteContent, ID: uint64(f.in.ino)}
	if expected, ok := f.v.o.Ledger.Get(key); ok {
		a, err := f.v.GetAttr(ctx, f.in.ino)
		if err != nil {
			return err
		}
		if !bytes.Equal(contentOf(&a), expected) {
			return errOvertaken
		}
		f.v.o.Ledger.Delete(key)
	}
	for _, run := range runs {
		for n := 0; n < len(run.Data); {
			wrote, err := f.WriteAt(ctx, run.Data[n:], run.Off+int64(n), WriteFlags{At: true, Cached: true, KillPriv: run.KillPriv})
			if err != nil {
				return err
			}
			n += wrote
		}
	}
	if !slices.ContainsFunc(runs, func(r buffers.Run) bool { return !r.KeepTimes }) {
		f.in.mu.Lock()
		defer f.in.mu.Unlock()
		f.in.timesSet = len(f.in.dirty) > 0
		f.in.dirty.KeepTimes()
	}
	return nil
}

func (v *Volume) loseRuns(ino honeyant.Ino, runs []buffers.Run, cause error) {
	l := losses.Loss{Ino: ino, Err: honeyant.E("volume.Restore", honeyant.Unavailable, "", cause)}
	for _, run := range runs {
		l.Bytes += int64(len(run.Data))
	}
	v.o.Log.Error("written bytes are lost", "inode", uint64(ino), "bytes", l.Bytes, "error", cause)
	v.losses.record(l)
}

// inheritLosses keeps unreported losses in the ledger, and loads those of earlier processes.
// Otherwise fsync would succeed after a restart although the data is gone.
func (v *Volume) inheritLosses() {
	v.losses.OnUntold = func(ino honeyant.Ino, untold bool) {
		if key := (ledger.Key{Kind: noteLoss, ID: uint64(ino)}); untold {
			v.o.Ledger.Set(key, nil)
		} else {
			v.o.Ledger.Delete(key)
		}
	}
	for ino := range v.o.Ledger.All(noteLoss, 0) {
		v.losses.record(losses.Loss{Ino: honeyant.Ino(ino), Changes: 1, Err: honeyant.E("volume.Restore", honeyant.Unavailable, "", errEarlierLoss)})
	}
}

// TellLost makes each open descriptor of a file report that it lost data in a restart.
func (v *Volume) TellLost(ino honeyant.Ino) {
	v.losses.record(losses.Loss{Ino: ino, Err: honeyant.E("volume.Restore", honeyant.Unavailable, "", errEarlierLoss)})
}

// Done reports whether an earlier process completed a program's call (see RequestKey). It also
// returns the inode that the call created, or 0.
func (v *Volume) Done(request uint64) (made honeyant.Ino, ok bool) { return v.state.Done(request) }

// Appended returns how many bytes of p an earlier process appended for a program's call.
func (f *File) Appended(ctx context.Context, request uint64, p []byte) (int, error) {
	if _, ok := f.v.state.Done(request); ok {
		return len(p), nil
	}
	off, ok := f.v.state.AppendedAt(request)
	if !ok {
		return 0, nil
	}
	r, err := f.v.Open(ctx, f.in.ino, OpenFlags{Read: true}) // f may be write-only
	if err != nil {
		return 0, err
	}
	there := make([]byte, len(p))
	n, err := r.ReadAt(ctx, there, off)
	if !bytes.Equal(there[:n], p[:n]) { // another machine has appended instead
		n = 0
	}
	return n, errors.Join(err, r.Release(ctx, 0))
}

// RequestKey is the context key for the number of a program's call.
type RequestKey = localstate.RequestKey

// Flushing returns the number of the Flush that an earlier process had in flight, if any.
func Flushing(l *ledger.Ledger) (slot uint32, seq uint64, ok bool) { return localstate.Flushing(l) }

// Unanswered lists the other changes that an earlier process had in flight.
func Unanswered(l *ledger.Ledger) []remote.Unanswered { return localstate.Unanswered(l) }
