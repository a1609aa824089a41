package vfs

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/handover"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/meta"
)

var (
	errEarlierLoss = errors.New("changes or locks were lost before or during a restart of the daemon")
	errOvertaken   = errors.New("the file changed while this machine's daemon was not running")
)

// Resume stores what an earlier process had acknowledged to programs: the journal, which New has
// taken from Options.Left, and then the written bytes. It takes over the locks of the files that
// are still open. Whatever cannot be restored is recorded as a loss of its file.
//
// Call it before serving programs, and call reopened once their files are open again. After an
// error, try again with a new Volume.
func (v *Volume) Resume(ctx context.Context, left *handover.State) (reopened func(), err error) {
	if err := v.restore(ctx, left); err != nil {
		return nil, err
	}
	if left.Locks.Err != nil {
		return nil, left.Locks.Err
	}
	open, locks := left.Open(), maps.Clone(left.Locks.ByFile)
	var locked []*inode
	for ino, list := range locks {
		if _, ok := slices.BinarySearch(open, ino); ok {
			locked = append(locked, v.inodes.holdLocked(ino, list))
		} else { // its mount has ended
			locks[ino] = nil
		}
	}
	if err := v.locks.ResumeAll(ctx, locks, left.Locks.Agreed); err != nil { // FenceResumed fences who lost them
		return nil, fault(ctx, "volume.Resume", "", err)
	}
	return func() {
		for _, in := range locked {
			in.release()
		}
	}, nil
}

// restore stores the journal and the bytes.
func (v *Volume) restore(ctx context.Context, left *handover.State) error {
	if err := v.state.Flush(ctx); err != nil {
		return fault(ctx, "volume.Restore", "", err)
	}
	if err := v.writer.logs.abandonAll(ctx); err != nil {
		return fault(ctx, "volume.Restore", "", err)
	}
	if left.Bytes == nil {
		return nil
	}
	byFile := map[honeyant.Ino][]handover.Run{}
	for _, run := range left.Bytes.Runs {
		byFile[honeyant.Ino(run.Ino)] = append(byFile[honeyant.Ino(run.Ino)], run)
	}
	for ino := range left.Content {
		if byFile[ino] == nil {
			handover.To(v.o.Ledger).DropContent(ino)
		}
	}
	s, inos := v.link.Current(), slices.Sorted(maps.Keys(byFile))
	together := len(inos) > meta.MaxSlots && s.Resumed() && awaitLeases(ctx, s)
	opened := make(chan *File, len(inos))
	defer func() { // at the end, so that small files are stored together
		for close(opened); len(opened) > 0; {
			_ = (<-opened).Release(ctx, 0) // a loss is on record
		}
	}()
	err := visit(ctx, inos, restoresAtOnce, func(ctx context.Context, ino honeyant.Ino) error {
		if together { // under leases, one flush carries the commits of all files
			v.state.TakeFile(ctx, s, ino)
		}
		f, err := v.Open(ctx, ino, OpenFlags{Write: true})
		if err == nil {
			if opened <- f; together {
				v.admission.policies.refreshPolicy(ctx, f.in) // the packer would ask for one after another
			}
			err = f.restore(ctx, byFile[ino], left.Content)
		}
		switch {
		case err == nil, gone(err): // deleted, and not open
		case honeyant.KindOf(err) == honeyant.Unavailable, ctx.Err() != nil:
			return err
		default:
			v.loseRuns(ino, v.missingRuns(ctx, ino, byFile[ino], err), err)
		}
		v.steps.Add(1)
		return nil
	})
	if err != nil {
		return err
	}
	return v.Drain(ctx)
}

const (
	// restoresAtOnce bounds the files whose bytes are restored concurrently. The least write memory
	// has buffers for four times as many.
	restoresAtOnce = 512
	leaseWait      = 2 * time.Second
	leasePoll      = 5 * time.Millisecond
)

// awaitLeases waits up to leaseWait until a session can take exclusive leases, and reports whether
// it can.
func awaitLeases(ctx context.Context, s *session.Session) bool {
	for began := time.Now(); s.Exclusive && time.Since(began) < leaseWait; {
		if _, ok := s.Leases.ExclusiveEra(); ok {
			return true
		}
		if wait.For(ctx, leasePoll) != nil {
			break
		}
	}
	return false
}

// checkContent returns errOvertaken unless the file has the expected content, or had it before the
// replay of its sync log. A commit without extents asks the leader that.
func (f *File) checkContent(ctx context.Context, expected handover.Content) error {
	a, err := f.v.GetAttr(ctx, f.in.ino)
	if err != nil || handover.ContentOf(&a) == expected {
		return err
	}
	ctx, cancel := f.v.o.within(ctx)
	defer cancel()
	_, err = f.v.link.Current().Meta.Do(ctx, &meta.Commit{
		Volume: f.v.o.Volume, Ino: f.in.ino, Expect: meta.Content{Known: true, Size: expected.Size, Mtime: expected.Mtime},
	})
	if honeyant.KindOf(err) == honeyant.Exist {
		return errOvertaken
	}
	return err
}

// restore writes runs again, unless that would overwrite another machine's work or leave a gap
// where a commit was lost.
func (f *File) restore(ctx context.Context, runs []handover.Run, bases map[honeyant.Ino]handover.Content) error {
	if !f.v.link.Current().Resumed() { // a new session: the old one's locks are gone
		return errEarlierLoss
	}
	if expected, ok := bases[f.in.ino]; ok {
		if err := f.checkContent(ctx, expected); err != nil {
			return err
		}
		handover.To(f.v.o.Ledger).DropContent(f.in.ino)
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
	if !slices.ContainsFunc(runs, func(r handover.Run) bool { return !r.KeepTimes }) {
		f.in.mu.Lock()
		defer f.in.mu.Unlock()
		f.in.timesSet = len(f.in.dirty) > 0
		f.in.dirty.KeepTimes()
	}
	return nil
}

// missingRuns leaves out the refused runs whose very bytes the file has, as after an upload that
// was resumed through another machine. A run that cannot be read counts as missing.
func (v *Volume) missingRuns(ctx context.Context, ino honeyant.Ino, runs []handover.Run, cause error) []handover.Run {
	if !errors.Is(cause, errEarlierLoss) && !errors.Is(cause, errOvertaken) {
		return runs // some were written again, and a read would find them in this machine's memory
	}
	f, err := v.Open(ctx, ino, OpenFlags{Read: true})
	if err != nil {
		return runs
	}
	defer func() { _ = f.Release(ctx, 0) }() // nothing was written
	var there []byte
	return slices.DeleteFunc(slices.Clone(runs), func(run handover.Run) bool {
		there = slices.Grow(there[:0], len(run.Data))[:len(run.Data)]
		n, err := f.ReadAt(ctx, there, run.Off)
		return err == nil && bytes.Equal(there[:n], run.Data)
	})
}

func (v *Volume) loseRuns(ino honeyant.Ino, runs []handover.Run, cause error) {
	l := session.Loss{Ino: ino, Err: honeyant.E("volume.Restore", honeyant.Unavailable, "", cause)}
	for _, run := range runs {
		if !run.Repeated {
			l.Bytes += int64(len(run.Data))
		}
	}
	if l.Bytes == 0 {
		return
	}
	v.o.Log.Error("written bytes are lost", "inode", uint64(ino), "bytes", l.Bytes, "error", cause)
	v.losses.record(l)
}

// inheritLosses keeps unreported losses in the ledger, and adds those of earlier processes.
// Otherwise fsync would succeed after a restart although the data is gone.
func (v *Volume) inheritLosses(files []honeyant.Ino) {
	v.losses.OnUntold = handover.To(v.o.Ledger).Loss
	for _, ino := range files {
		v.losses.record(session.Loss{Ino: ino, Changes: 1, Err: honeyant.E("volume.Restore", honeyant.Unavailable, "", errEarlierLoss)})
	}
}

// TellLost makes each open descriptor of a file report that it lost data in a restart.
func (v *Volume) TellLost(ino honeyant.Ino) {
	v.losses.record(session.Loss{Ino: ino, Err: honeyant.E("volume.Restore", honeyant.Unavailable, "", errEarlierLoss)})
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
