package sftp

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/bits"
	"os"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/pkg/sftp"
	"golang.org/x/crypto/ssh"

	"github.com/honeyant/honeyant/drive/served"
)

// Packet types and attribute flags of version 3 of the protocol.
const (
	typeVersion       = 2
	typeFstat         = 8
	typeFsetstat      = 10
	typeRead          = 5
	typeWrite         = 6
	typeOpen          = 3
	typeStatus        = 101
	typeHandle        = 102
	typeExtended      = 200
	typeExtendedReply = 201

	statusFailure = 4
)

const (
	maxPacket  = 256 << 10 // as in OpenSSH and pkg/sftp
	maxData    = maxPacket - 1024
	maxHandles = 256
	headerSize = 9 // length, type, ID

	fsyncExtension  = "fsync@openssh.com"
	limitsExtension = "limits@openssh.com"
)

// session stands between the channel and pkg/sftp, and gives it one request at a time. Left alone,
// the library runs writes in any order and lets other requests overtake them. That would garble
// appends and overwrites, and leave holes in an upload that is resumed after a crash. The session
// also adds what the library drops: fsync, large packets, and the handles and modes in requests.
type session struct {
	*Server
	channel  ssh.Channel
	watchdog *time.Timer // runs while a request does
	user     string
	valid    func() bool
	turn     chan struct{} // full while a request runs

	request, unread []byte
	answer          []byte
	files           map[string]*file // by handle
	opened          *file            // by this request; the answer has its handle
	patched         []*patchedFile
	change          served.Change // one for all files, or each close would wait for the others
	handles         atomic.Int32
	received        int64
	sent            atomic.Int64
}

func (s *session) run() error {
	s.turn, s.files = make(chan struct{}, 1), map[string]*file{}
	defer context.AfterFunc(s.closing, func() {
		if s.handles.Load() == 0 && len(s.turn) == 0 {
			s.channel.Close()
		}
	})()
	defer s.change.End()
	handlers := sftp.Handlers{FileGet: s, FilePut: s, FileCmd: s, FileList: s}
	err := sftp.NewRequestServer(s, handlers, sftp.WithRSAllocator(), sftp.WithRSMaxTxPacket(maxData)).Serve()
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

// Read gives the library the next request once the last one is answered.
func (s *session) Read(p []byte) (int, error) {
	for len(s.unread) == 0 {
		if err := s.receive(); err != nil {
			return 0, err
		}
		if !s.extension() {
			s.unread = s.request
		}
	}
	n := copy(p, s.unread)
	s.unread = s.unread[n:]
	return n, nil
}

func (s *session) receive() error {
	select {
	case s.turn <- struct{}{}:
		<-s.turn
	case <-time.After(requestDeadline):
		return os.ErrDeadlineExceeded
	}
	s.watchdog.Stop()
	if s.closing.Err() != nil && s.handles.Load() == 0 {
		return errors.New("the server stops")
	}
	var length [4]byte
	if _, err := io.ReadFull(s.channel, length[:]); err != nil {
		return err
	}
	n := int(binary.BigEndian.Uint32(length[:]))
	if n < headerSize-len(length) || n > maxPacket {
		return fmt.Errorf("a packet of %d bytes; the limit is %d", n, maxPacket)
	}
	s.request = slices.Grow(append(s.request[:0], length[:]...), n)[:len(length)+n]
	if _, err := io.ReadFull(s.channel, s.request[len(length):]); err != nil {
		return err
	}
	if !s.valid() {
		return errors.New("the password, key or folder was changed or removed")
	}
	s.received += int64(n)
	s.watchdog.Reset(requestDeadline)
	s.turn <- struct{}{}
	return nil
}

// Write takes the pieces of an answer, and sends it when it is whole.
func (s *session) Write(p []byte) (int, error) {
	s.answer = append(s.answer, p...)
	if len(s.answer) < 4+int(binary.BigEndian.Uint32(s.answer)) {
		return len(p), nil
	}
	switch s.answer[4] {
	case typeVersion:
		s.answer = append(s.answer, ssh.Marshal(struct{ A, B, C, D string }{fsyncExtension, "1", limitsExtension, "1"})...)
	case typeHandle:
		s.opened.handle, _ = cutString(s.answer[headerSize:])
		s.files[s.opened.handle] = s.opened
	}
	return len(p), s.send()
}

func (s *session) send() error {
	binary.BigEndian.PutUint32(s.answer, uint32(len(s.answer)-4))
	n, err := s.channel.Write(s.answer)
	s.sent.Add(int64(n))
	s.answer = s.answer[:0]
	<-s.turn
	return err
}

// Close is how the library ends a session after a malformed request.
func (s *session) Close() error { return s.channel.Close() }

// kind returns the type of the running request.
func (s *session) kind() byte { return s.request[4] }

// file returns the one whose handle the running request begins with.
func (s *session) file() *file {
	handle, _ := cutString(s.request[headerSize:])
	return s.files[handle]
}

// mode returns the permissions that the running open or mkdir asks for.
func (s *session) mode(otherwise fs.FileMode) fs.FileMode {
	_, rest := cutString(s.request[headerSize:])
	if s.kind() == typeOpen && len(rest) >= 4 {
		rest = rest[4:]
	}
	if len(rest) < 4 {
		return otherwise
	}
	// The library does not pass on the attributes of a mkdir. Size and owner come before the mode.
	const hasSize, hasOwner, hasMode = 1, 2, 4
	flags := binary.BigEndian.Uint32(rest)
	at := 4 + 8*bits.OnesCount32(flags&(hasSize|hasOwner))
	if flags&hasMode == 0 || len(rest) < at+4 {
		return otherwise
	}
	return fs.FileMode(binary.BigEndian.Uint32(rest[at:])).Perm()
}

// extension answers the request if it is one that the library lacks, and reports whether it was.
func (s *session) extension() bool {
	if s.kind() != typeExtended {
		return false
	}
	switch name, rest := cutString(s.request[headerSize:]); name {
	case limitsExtension:
		s.reply(typeExtendedReply, struct{ Packet, Read, Write, Handles uint64 }{maxPacket, maxData, maxData, maxHandles})
	case fsyncExtension:
		var status struct {
			Code           uint32
			Text, Language string
		}
		err := error(syscall.EBADF)
		if handle, _ := cutString(rest); s.files[handle] != nil {
			err = s.files[handle].sync()
		}
		if err != nil {
			status.Code, status.Text = statusFailure, err.Error()
		}
		s.reply(typeStatus, status)
	default:
		return false
	}
	return true
}

func (s *session) reply(kind byte, body any) {
	s.answer = append(append(s.answer, s.request[:headerSize]...), ssh.Marshal(body)...)
	s.answer[4] = kind
	s.send() // if the client is gone, the next read says so
}

// cutString splits a string off the front of a message, "" if it has none.
func cutString(b []byte) (s string, rest []byte) {
	if len(b) < 4 || uint32(len(b)-4) < binary.BigEndian.Uint32(b) {
		return "", nil
	}
	end := 4 + binary.BigEndian.Uint32(b)
	return string(b[4:end]), b[end:]
}
