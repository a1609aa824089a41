package vfs_test

import (
	"bytes"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/meta"
)

// copiedLog is a log that one volume appends to, while another reads it from its start.
type copiedLog struct {
	*sharedLog
	writer, reader *vfs.Volume
	read           int64
}

// withCopiedLog runs test while the reader is behind. Only the first of the rivals can be cut off.
func withCopiedLog(t *testing.T, name string, firstWrites bool, test func(*copiedLog)) {
	withRivals(t, name, func(r *rivals) {
		l := &copiedLog{sharedLog: &sharedLog{rivals: r, written: pattern(4<<20, 1)}, writer: r.b, reader: r.a}
		if firstWrites {
			l.writer, l.reader = r.a, r.b
		}
		save(r, l.writer, honeyant.RootIno, "log", l.written)
		l.f = open(r, l.writer, "log", vfs.OpenFlags{Write: true, Append: true})
		defer l.f.Release(bg, 0)
		l.g = open(r, l.reader, "log", vfs.OpenFlags{Read: true})
		defer l.g.Release(bg, 0)
		r.c.SlowCommits(logCommit)
		for range 4 {
			l.add(l.f, 5)
			l.readOn()
		}
		test(l)
	})
}

// readOn reads the next piece as Linux does, after the attributes.
func (l *copiedLog) readOn() {
	l.Helper()
	_, err := l.reader.GetAttr(bg, l.g.Ino())
	l.ok(err)
	piece := make([]byte, 64<<10)
	_, err = l.g.ReadAt(bg, piece, l.read)
	l.ok(err)
	if !bytes.HasPrefix(l.written[l.read:], piece) {
		l.Fatalf("the read at %d has wrong bytes", l.read)
	}
	l.read += int64(len(piece))
}

// isWhole checks that the writer is told of no loss, and that the reader sees all its lines.
func (l *copiedLog) isWhole() {
	l.Helper()
	l.ok(l.f.Fsync(bg, false))
	if got := readAll(l.T, l.g); !bytes.Equal(got, l.written) {
		l.Errorf("the reader sees %d bytes, which are not the %d of the writer", len(got), len(l.written))
	}
}

func TestTheReaderOfABusyLog(t *testing.T) {
	withCopiedLog(t, "delays the writer briefly if it is cut off", false, func(l *copiedLog) {
		l.cut.Store(true)
		began := time.Now()
		l.add(l.f, 20)
		if took := time.Since(began); took > 2*time.Second {
			l.Errorf("the writer has waited for %v", took)
		}
		l.cut.Store(false)
		time.Sleep(time.Second)
		l.isWhole()
	})
	withCopiedLog(t, "costs a silent writer no line", true, func(l *copiedLog) {
		l.add(l.f, 20)
		l.cut.Store(true)
		l.readOn()
		l.ok(l.reader.SetLock(bg, l.g.Ino(), posixLock(1, false), false))
		l.cut.Store(false)
		l.add(l.f, 20)
		l.isWhole()
	})
	withCopiedLog(t, "hides no truncation", true, func(l *copiedLog) {
		_, err := l.writer.SetAttr(bg, &meta.SetAttr{Ino: l.f.Ino(), Valid: meta.SetSize})
		l.ok(err)
		l.written = nil
		l.add(l.f, 3)
		l.isWhole()
	})
	withCopiedLog(t, "keeps a deleted file open", true, func(l *copiedLog) {
		l.ok(l.writer.Unlink(bg, honeyant.RootIno, "log"))
		l.add(l.f, 20)
		time.Sleep(time.Minute)
		l.isWhole()
	})
}
