package sftp

import (
	"bytes"
	"encoding/binary"
	"io"
	"log/slog"
	"os"
	"slices"
	"testing"
	"time"

	"golang.org/x/crypto/ssh"

	"github.com/honeyant/honeyant/drive/served"
)

// script is a channel whose client has sent everything and discards the answers.
type script struct {
	ssh.Channel
	sent io.Reader
}

func (s script) Read(p []byte) (int, error)  { return s.sent.Read(p) }
func (s script) Write(p []byte) (int, error) { return len(p), nil }
func (s script) Close() error                { return nil }

func packet(kind byte, body []byte) []byte {
	return slices.Concat(binary.BigEndian.AppendUint32(nil, uint32(5+len(body))), []byte{kind, 0, 0, 0, 3}, body)
}

// FuzzSession sends a request, and then any bytes, with a file and a directory open. The session
// must end and close its files.
func FuzzSession(f *testing.F) {
	text := func(s string) []byte { return ssh.Marshal(struct{ S string }{s}) }
	const openDir, lastRequest, readWriteCreate = 11, 20, 1 | 2 | 8
	for kind := range byte(lastRequest + 1) {
		for _, first := range []string{"1", "2", "a", "none"} {
			f.Add(kind, slices.Concat(text(first), make([]byte, 16)), []byte{})
		}
	}
	for _, name := range []string{fsyncExtension, limitsExtension, "statvfs@openssh.com", "hardlink@openssh.com", "posix-rename@openssh.com"} {
		f.Add(byte(typeExtended), slices.Concat(text(name), text("1"), text("b")), packet(typeFstat, text("1")))
	}
	server := New(nil, nil, newKey(), slog.New(slog.DiscardHandler))
	f.Fuzz(func(t *testing.T, kind byte, body, rest []byte) {
		top := t.TempDir()
		must(0, os.Mkdir(top+"/in", 0o755))
		server.dir = served.New(top + "/in")
		open := packet(typeOpen, append(text("a"), 0, 0, 0, readWriteCreate, 0, 0, 0, 0))
		sent := bytes.NewReader(slices.Concat(open, packet(openDir, text("/")), packet(kind, body), rest))
		s := &session{Server: server, channel: script{sent: sent}, watchdog: time.NewTimer(time.Hour), valid: func() bool { return true }}
		if err := s.run(); os.IsTimeout(err) || s.handles.Load() != 0 || len(must(os.ReadDir(top))) != 1 {
			t.Errorf("%v, %d open files", err, s.handles.Load())
		}
	})
}
