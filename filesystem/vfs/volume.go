package vfs

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/fence"
	"github.com/honeyant/honeyant/filesystem/vfs/buffers"
	"github.com/honeyant/honeyant/filesystem/vfs/metacache"
	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/internal/syncx"
)

// Volume is a mounted volume. It is safe for concurrent use. Every call except a blocking SetLock
// ends within Options.Deadline. Errors are *honeyant.Error: the leader's error, Unavailable after a
// timeout, or Interrupted if the caller canceled its context.
type Volume struct {
	*nameCalls
	*lockCalls

	o      *Options
	bg     *background
	link   *session.Link
	state  *metacache.State
	client *client
	inodes *inodeTable
	fences fence.Table
	owners *Owners
	losses lossLog
	synced session.LossMark // the losses that Sync has reported

	unstored  unstoredBytes
	admission *admission
	quota     *quotaCredit
	reader    *reader
	writer    *writer
	copies    *buffers.Spare // for copyBytes

	bytesRead atomic.Uint64
	openings  atomic.Int64  // Files
	steps     atomic.Uint64 // files dealt with, for Handover.Progress

	hooks   sync.WaitGroup         // running calls of Options.OnFenced
	fencing sync.Mutex             // held while a dead session is cleaned up
	ended   atomic.Pointer[expiry] // of the last dead session

	mu   syncx.SpinMutex // guards dirs; bg, inodes and the policies share it
	dirs int
}

// Sync commits all dirty data (syncfs). It returns an error if bytes of a file are lost; that
// file's Files report the loss too. It also returns, once, any loss since the last Sync that nobody
// has been told of.
func (v *Volume) Sync(ctx context.Context) error {
	first, err := v.writer.drain(ctx)
	if err != nil {
		return err
	}
	if told := v.losses.TellAny(&v.synced); first == nil {
		first = told
	}
	return first
}

// Drain is Sync, but leaves it to the Files to report losses.
func (v *Volume) Drain(ctx context.Context) error {
	_, err := v.writer.drain(ctx)
	return err
}

// Publish sends an inode and this volume's changes to it to the leader, for callers that then ask
// the leader about it by number. It does not report losses.
func (v *Volume) Publish(ctx context.Context, ino honeyant.Ino) error {
	ctx, cancel := v.o.within(ctx)
	defer cancel()
	err := v.writer.commitData(ctx, ino)
	if err == nil {
		err = v.state.Flush(ctx)
	}
	if err != nil {
		return fault(ctx, "volume.Publish", fmt.Sprintf("inode %d", ino), err)
	}
	return nil
}

// Opens lists the inodes that the session has registered as open, so that it can report them to a
// new leader (rule 22).
func (v *Volume) Opens() []honeyant.Ino {
	var open []honeyant.Ino
	s := v.link.Current()
	for _, in := range v.inodes.all() {
		in.mu.Lock()
		if in.registered == s {
			open = append(open, in.ino)
		}
		in.mu.Unlock()
	}
	return open
}

// Deadline returns how long a call waits for other machines. See Options.Deadline.
func (v *Volume) Deadline() time.Duration { return v.o.Deadline }

// LostWrites returns the losses since the volume was opened, by file and directory, newest first.
// Data of deleted files is not reported.
func (v *Volume) LostWrites() []Loss { return v.losses.List() }

// Stats returns the current statistics.
func (v *Volume) Stats() Stats {
	s := v.link.Current()
	v.mu.Lock()
	inodes, dirs := len(v.inodes.byIno), v.dirs
	v.mu.Unlock()
	return Stats{
		Names: v.state.NameStats(), Journal: v.state.Stats(),
		OpenFiles: int(v.openings.Load()), OpenDirs: dirs, Inodes: inodes,
		DirtyBytes: v.unstored.dirty.Load(), FlyingBytes: v.unstored.inWriteback.Load(), WriteMemory: v.writer.pool.InUse(), ReadCacheBytes: v.reader.cache.InUse(),
		ChunksInFlight: int(v.writer.placer.chunksInFlight.Load()), ReadAheads: int(v.reader.loader.readAheads.Load()),
		BytesWritten: v.writer.written.Load(), BytesRead: v.bytesRead.Load(), ChunksWritten: v.writer.chunksWritten.Load(), LostWrites: v.losses.writes.Load(),
		CacheHits: v.reader.loader.cacheHits.Load(), CacheMisses: v.reader.loader.cacheMisses.Load(), Session: s.Meta.ID(), Fenced: s.Over(),
		Stalled: v.writer.lanes.stalled(),
	}
}
