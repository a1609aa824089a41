// This file sends a parcel. It reads only the files in its own manifest, whatever the receiver asks
// for.

package source

import (
	"bufio"
	"compress/flate"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/honeyant/honeyant/api/manifest"
)

const (
	// piece is how much is sent between calls of Progress.
	piece = 1 << 20
	// sendBuffer joins flate's writes of 240 bytes. Each would become a packet of ssh, and sshd
	// takes seconds to queue a few megabytes of those.
	sendBuffer = 64 << 10
)

// ErrNoGreeting means that the other side has ended before it began to receive.
var ErrNoGreeting = errors.New("the colony has not begun to receive")

// errReplacesSites means that the member runs 0.8.0.
var errReplacesSites = errors.New("the colony's honeyant is older than this one, and would remove the host names and the login that you leave out. " +
	"Run honeyant upgrade with all machines, or deploy without --site and the site's flags")

// Sender sends one Request.
type Sender struct {
	Request *Request
	To      io.WriteCloser
	From    io.Reader
	Output  io.Writer // gets what the receiver prints

	// Progress is called while files are sent, at last with sent equal to total.
	Progress func(sent, total int64)
	// Dismiss, if set, ends a receiver that is too old for the request. It is called before the
	// input is closed, of which that receiver would complain.
	Dismiss func()

	// Entrances are those that the receiver has named, once Run has returned.
	Entrances []Entrance
	// Ways are those among which the person must choose, if the receiver has ended for that.
	Ways []Way
	// Unnamed are the paths on which the person must decide, if the receiver has ended for that.
	Unnamed Unnamed

	sent, total int64
	isWhole     bool // all files have been sent
}

// Run returns when the receiver's output ends. A receiver that stops reading says why itself, so
// that is no error here.
func (s *Sender) Run() error {
	lines := bufio.NewReader(s.From)
	err := s.send(lines)
	if s.isWhole && s.Request.Heartbeats {
		defer s.startHeartbeats()()
	} else {
		_ = s.To.Close() // the receiver notices what it lacks
	}
	s.awaitEntrances(lines)
	_, unprinted := io.Copy(s.Output, lines)
	return errors.Join(err, unprinted)
}

func (s *Sender) send(lines *bufio.Reader) error {
	request, err := s.greet(lines)
	if err != nil {
		if s.Dismiss != nil && !errors.Is(err, ErrNoGreeting) {
			s.Dismiss()
		}
		return err
	}
	to := bufio.NewWriterSize(s.To, sendBuffer)
	packed, _ := flate.NewWriter(to, flate.BestSpeed) // the level is valid
	if errors.Join(json.NewEncoder(packed).Encode(request), packed.Flush(), to.Flush()) != nil {
		return nil
	}
	list, found := s.await(lines, wantPrefix)
	if !found {
		return nil
	}
	var wanted []int
	if err := json.Unmarshal([]byte(list), &wanted); err != nil {
		return err
	}
	entries := s.Request.Manifest.Entries
	for _, i := range wanted {
		if i < 0 || i >= len(entries) || entries[i].Sum == "" {
			return errors.New("the colony asks for a file that is no part of the release")
		}
		s.total += entries[i].Size
	}
	for _, i := range wanted {
		if sent, err := s.sendFile(packed, entries[i]); !sent {
			_, _ = packed.Close(), to.Flush() // or the receiver would blame an earlier file
			return err
		}
	}
	s.isWhole = errors.Join(packed.Close(), to.Flush()) == nil
	return nil
}

// greet returns the request, if the receiver knows its form.
func (s *Sender) greet(lines *bufio.Reader) (*Request, error) {
	knows, found := s.await(lines, greeting)
	s.Request.WantsEntrances = strings.Contains(knows, namesEntrances)
	s.Request.Heartbeats = strings.Contains(knows, takesHeartbeats)
	if !strings.Contains(knows, namesWays) {
		s.Request.omitWays()
	}
	switch {
	case !found:
		return nil, ErrNoGreeting
	case !strings.Contains(knows, takesCheckout):
		return nil, ErrOldReceiver
	case !strings.Contains(knows, takesNamed) && len(s.Request.Sites)+len(s.Request.Named) > 0:
		return nil, errReplacesSites
	case !strings.Contains(knows, asksOfIgnored):
		return s.Request, s.Request.omitIgnored()
	}
	return s.Request, nil
}

// await passes other lines on, and returns the rest of the one with a prefix.
func (s *Sender) await(lines *bufio.Reader, prefix string) (rest string, found bool) {
	for {
		line, err := lines.ReadString('\n')
		if _, rest, found := strings.Cut(line, prefix); found {
			return rest, true
		}
		if !s.takeWays(line) && !s.takeUnnamed(line) {
			fmt.Fprint(s.Output, line)
		}
		if err != nil {
			return "", false
		}
	}
}

func (s *Sender) sendFile(to io.Writer, e manifest.Entry) (sent bool, _ error) {
	if e.Size == 0 { // the receiver would not notice a failure
		return true, nil
	}
	f, err := os.Open(filepath.Join(s.Request.contents(), e.Path))
	if err != nil {
		return false, err
	}
	defer f.Close()
	for left := e.Size; left > 0 && err == nil; left -= piece {
		_, err = io.CopyN(to, f, min(left, piece))
		s.sent += min(left, piece)
		s.Progress(s.sent, s.total)
	}
	if unread, ok := errors.AsType[*os.PathError](err); ok && unread.Path == f.Name() {
		return false, err
	}
	return err == nil, nil // the receiver names a file that has shrunk
}
