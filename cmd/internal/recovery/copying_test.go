package recovery

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/filesystem/transfer"
)

// While it copies it says MB/s and the time left (A2).
func TestCpSaysItsSpeedAndTheTimeLeft(t *testing.T) {
	var p pace
	at := transfer.Progress{Phase: "copying", BytesTotal: 1000e6, FilesTotal: 1}
	began := time.Unix(1000, 0)
	var first, later bytes.Buffer
	printProgress(&first, false, at, p.add(at, began))
	at.Bytes, at.Moved = 250e6, 250e6
	printProgress(&later, false, at, p.add(at, began.Add(5*time.Second)))
	if text := first.String(); !strings.Contains(text, "0.0 MB/s  ? left") {
		t.Errorf("nothing is known yet: %q", text)
	}
	// 250 MB in 5 s are 50 MB/s; 750 MB are left.
	if text := later.String(); !strings.Contains(text, " 25 %") || !strings.Contains(text, "50.0 MB/s  15s left") || strings.Contains(text, "\x1b") {
		t.Errorf("%q", text)
	}
	later.Reset()
	printProgress(&later, true, at, estimate{speed: 50e6, left: time.Second})
	if text := later.String(); !strings.HasPrefix(text, "\r") || strings.Contains(text, "\n") {
		t.Errorf("a line on a terminal does not stay in its place: %q", text)
	}
}
