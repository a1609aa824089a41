package torture

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// These workloads leave work for the jobs that rewrite data: defrag, repack and compaction.

const (
	// Files of this size are too large for the metadata, and too small for a store to punch out.
	leastSmall, mostSmall = 8 << 10, 30 << 10
	// A file of this size has enough pieces for defrag.
	leastPieced, mostPieced, pieceBytes = 120 << 10, 200 << 10, 5000
)

// versionOfSize returns a new version whose file has a size in a range.
func versionOfSize(least, most int) int64 {
	for {
		version := unique()
		if size, _ := sizeOf(version); size >= least && size <= most {
			return version
		}
	}
}

func withoutTrash(p *program) error {
	return errors.Join(p.honeyant("policy", "set", p.path(p.key()), "trash=off"), machineDirs(p))
}

// leaveScraps writes a file in pieces, and small files of which most are deleted. What is left
// never changes again.
func leaveScraps(p *program) {
	const small, keepEvery = 12, 4
	version := versionOfSize(leastPieced, mostPieced)
	p.do(op{Do: put, Key: p.key(p.Machine, version), Value: version}, func(o *op) error {
		return writeInPieces(p.path(o.Key), content(version))
	})
	var versions []int64
	for range small {
		versions = append(versions, versionOfSize(leastSmall, mostSmall))
	}
	for _, version := range versions { // unsynced, so that they share a chunk
		if os.WriteFile(p.path(p.key(p.Machine, version)), content(version), 0o644) != nil {
			versions = nil
			break
		}
	}
	time.Sleep(1500 * time.Millisecond) // the flusher stores them
	for n, version := range slices.Backward(versions) {
		key := p.key(p.Machine, version)
		if n%keepEvery < keepEvery-1 {
			os.Remove(p.path(key))
			continue
		}
		p.do(op{Do: put, Key: key, Value: version}, func(*op) error {
			if err := syncPath(p.path(key)); err != nil {
				return err
			}
			got, err := readVersion(p.path(key))
			if err != nil || got != version { // an earlier call may have been told of the loss
				return errors.New("it was lost before its sync")
			}
			return nil
		})
	}
}

func writeInPieces(path string, data []byte) error {
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	defer f.Close()
	at := int64(0)
	for piece := range slices.Chunk(data, pieceBytes) {
		if _, err := f.WriteAt(piece, at); err != nil {
			return err
		}
		if _, err := f.Seek(0, unix.SEEK_HOLE); err != nil { // that stores the piece
			return err
		}
		at += int64(len(piece))
	}
	return f.Sync()
}

// prepareChurn leaves enough dead chunks among live ones for a compaction, which follows their
// deletion a minute later.
func prepareChurn(p *program) error {
	if err := withoutTrash(p); err != nil {
		return err
	}
	for ; p.steps < 300; p.steps++ {
		p.replaceSmall()
	}
	return nil
}

// churn writes so little that the stores count as at rest.
func churn(p *program) {
	p.replaceSmall()
	p.rest(2 * time.Second)
}

// replaceSmall keeps one file in five.
func (p *program) replaceSmall() {
	version := versionOfSize(leastSmall, mostSmall)
	key := p.key(p.Machine, "latest")
	if p.steps%5 == 0 {
		key = p.key(p.Machine, version)
	}
	p.replaceBy(key, version)
}

// fileEvent is a step of a compaction, as inotify shows it.
type fileEvent struct {
	mask   uint32
	suffix string
}

var compactionSteps = []fileEvent{{unix.IN_CREATE, ".new"}, {unix.IN_MOVED_TO, "INDEX"}, {unix.IN_MOVED_FROM, ".new"}}

// killCompaction cuts the power of a single machine, where no second copy hides a loss. The store
// begins its compaction anew after each cut, and gets one step further.
func killCompaction(r *round) func() {
	const again = 25 * time.Second // two ticks of the store
	for n := range compactionSteps {
		stopped, cancel := r.stopAfter(compactionSteps[:n+1])
		if n == 0 {
			r.await(healLimit, "a compaction", stopped)
		} else if !r.within(again, stopped) {
			r.note("the last cut came so late that the compaction counts")
		}
		cancel()
		last := !stopped() || n == len(compactionSteps)-1
		r.powerOff(r.victim)
		r.note("power cut at step %d of a compaction", n+1)
		if last {
			break
		}
		r.resume(r.victim)
	}
	return func() { r.resume(r.victim) }
}

// stopAfter stops the victim's daemon and disk as soon as its store has shown these events.
func (r *round) stopAfter(events []fileEvent) (stopped func() bool, cancel func()) {
	fd, err := unix.InotifyInit1(unix.IN_CLOEXEC | unix.IN_NONBLOCK)
	r.Must(err)
	watch := os.NewFile(uintptr(fd), "inotify")
	r.t.Cleanup(func() { watch.Close() })
	_, err = unix.InotifyAddWatch(fd, filepath.Join(r.victim.Dir, "store"), unix.IN_CREATE|unix.IN_MOVE)
	r.Must(err)
	var done atomic.Bool
	victim, daemon, ended := r.victim, r.victim.Daemon(), make(chan struct{})
	go func() {
		defer close(ended)
		for buffer := make([]byte, 4096); len(events) > 0; {
			n, err := watch.Read(buffer)
			if err != nil {
				return
			}
			for rest := buffer[:n]; len(rest) > 0 && len(events) > 0; {
				e := (*unix.InotifyEvent)(unsafe.Pointer(&rest[0]))
				name := unix.ByteSliceToString(rest[unix.SizeofInotifyEvent:][:e.Len])
				if e.Mask&events[0].mask != 0 && strings.HasSuffix(name, events[0].suffix) {
					events = events[1:]
				}
				rest = rest[unix.SizeofInotifyEvent+e.Len:]
			}
		}
		daemon.Signal(syscall.SIGSTOP)
		time.Sleep(tick / 10) // for its threads to stop
		if err := victim.StopDisk(); err != nil {
			r.t.Error(err)
		}
		done.Store(true)
	}()
	return done.Load, func() { watch.Close(); <-ended }
}
