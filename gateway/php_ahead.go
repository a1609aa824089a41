package gateway

// This file reads a script's answer ahead of the visitor, so that the FPM worker is free sooner.
// The visitor gets the same bytes, and then the same end or error.

import (
	"bytes"
	"io"
	"sync"
	"time"

	"github.com/honeyant/honeyant/internal/wait"
)

const (
	// answerInMemory is how much of an answer waits there. It is read before what is spooled.
	answerInMemory = 64 << 10
	// scriptPause tells a script that has flushed from one that is still writing.
	scriptPause = 20 * time.Millisecond
)

// ahead is an answer that a goroutine reads ahead.
type ahead struct {
	end         func()        // makes that goroutine's read fail
	came, taken chan struct{} // wake the visitor's side, and the script's
	ended       chan struct{}

	mu     sync.Mutex
	memory bytes.Buffer
	spool  spool
	offset int64 // of the visitor in the spool
	err    error // comes after the bytes
	closed bool

	// Bytes that have come from the script, that Read has returned, and that a sync has followed.
	arrived, returned, synced int64
}

func readAhead(from io.ReadCloser, end func()) *ahead {
	a := &ahead{end: end, came: make(chan struct{}, 1), taken: make(chan struct{}, 1), ended: make(chan struct{})}
	a.spool = spool{most: spoolEach, mostOfAll: spoolAll / 2} // uploads may need the rest
	go func() {
		defer close(a.ended)
		defer from.Close()
		piece := make([]byte, spoolPiece)
		for err := error(nil); err == nil; wait.Wake(a.came) {
			var n int
			n, err = from.Read(piece)
			for !a.put(piece[:n], err) {
				<-a.taken
			}
		}
	}()
	return a
}

// put reports false if the visitor must first take more.
func (a *ahead) put(piece []byte, err error) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	switch {
	case a.closed, len(piece) == 0:
	case a.spool.size == 0 && a.memory.Len()+len(piece) <= answerInMemory:
		a.memory.Write(piece)
	case !a.spool.add(piece):
		return false
	}
	a.arrived += int64(len(piece))
	a.err = err
	return true
}

// beginSync notes that a sync follows all that has come so far.
func (a *ahead) beginSync() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.synced = a.arrived
}

// needsSync reports whether Read has returned bytes that came after the last sync began.
func (a *ahead) needsSync() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.returned > a.synced
}

func (a *ahead) isReady() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.memory.Len() > 0 || a.spool.size > 0 || a.err != nil
}

// pauses reports whether the next Read would wait for the script.
func (a *ahead) pauses() bool {
	if a.isReady() {
		return false
	}
	pause := time.NewTimer(scriptPause)
	defer pause.Stop()
	for !a.isReady() {
		select {
		case <-a.came:
		case <-pause.C:
			return true
		}
	}
	return false
}

// Read waits as long as the script's deadlines allow.
func (a *ahead) Read(p []byte) (n int, err error) {
	for !a.isReady() {
		<-a.came
	}
	defer wait.Wake(a.taken)
	a.mu.Lock()
	defer a.mu.Unlock()
	defer func() { a.returned += int64(n) }()
	switch {
	case a.memory.Len() > 0:
		return a.memory.Read(p)
	case a.spool.size == 0:
		return 0, a.err
	}
	n, err = a.spool.file.ReadAt(p[:min(int64(len(p)), a.spool.size-a.offset)], a.offset)
	a.offset += int64(n)
	if a.offset == a.spool.size {
		a.spool.empty()
		a.offset = 0
	}
	if err == io.EOF {
		err = io.ErrUnexpectedEOF
	}
	return n, err
}

// Close ends the script's request, and waits for the goroutine.
func (a *ahead) Close() error {
	a.mu.Lock()
	a.closed = true
	a.spool.empty()
	a.mu.Unlock()
	wait.Wake(a.taken)
	a.end()
	<-a.ended
	return nil
}
