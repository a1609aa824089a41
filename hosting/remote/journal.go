//go:build linux && !desk

// This file reads a service's log from this machine's journal, if the machine allows the service.
// Control characters are removed.

package remote

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/compose"
	"github.com/honeyant/honeyant/hosting/isolation"
	"github.com/honeyant/honeyant/internal/host/phpfpm"
	"github.com/honeyant/honeyant/internal/lazyregexp"
	"github.com/honeyant/honeyant/internal/parse"
)

const (
	// entryBytes bounds what is read of an entry. A line of 48 KiB, the journal's limit, fits.
	entryBytes = 512 << 10
	// textBytes bounds what is shown of one.
	textBytes = 16 << 10
)

// colours are dropped, since their codes would show as text.
var colours = lazyregexp.New("\x1b\\[[0-9;]*[mK]")

// matches returns the alternatives that select a Target's entries. An application needs no live
// release for that: its first one may have failed.
func (h *Host) matches(ctx context.Context, t Target) (all []string, _ error) {
	const identifier = "SYSLOG_IDENTIFIER="
	consent, _ := h.Consent()
	if t.App == "" {
		d, err := defineService(ctx, h.Colony, t.Path)
		if err != nil || !consent.Services {
			return nil, err
		}
		return []string{identifier + d.Unit()}, nil
	}
	a, err := spec.LoadApp(ctx, h.Colony, t.App)
	if consent.Services {
		all = append(all, identifier+spec.Service{Path: spec.AppDir(a.Name)}.Unit(), identifier+JobIdentifier(a.Name))
	}
	if consent.Sites && a.UID != 0 {
		all = append(all, fmt.Sprint("_SYSTEMD_UNIT=", phpfpm.PoolUnit, a.UID, ".service"))
	}
	return all, err
}

// journalArguments asks for the cursor's own entry too. With --after-cursor, some versions skip
// another one if that is gone.
func journalArguments(q logQuery, matches []string) []string {
	args := []string{"--quiet", "--no-pager", "--all", "--output=json", "--output-fields=MESSAGE"}
	if q.Cursor == "" {
		args = append(args, fmt.Sprint("--lines=", min(max(q.Lines, 0), MostLines)))
	} else {
		args = append(args, "--no-tail", "--cursor="+q.Cursor)
	}
	args = append(args, untilArguments(q.Until)...)
	if q.Follow {
		args = append(args, "--follow")
	}
	if q.Follow && q.Cursor == "" {
		args = append(args, "--merge") // else it leaves earlier boots out
	}
	for _, match := range matches {
		args = append(args, match, "+")
	}
	return slices.Delete(args, len(args)-1, len(args))
}

func (h *Host) logs(ctx context.Context, l *link, q logQuery) error {
	var since time.Time
	if q.Within > 0 {
		since = time.Now().Add(-q.Within)
	}
	matches, err := h.matches(ctx, q.Target)
	if err != nil {
		return err
	}
	if len(matches) == 0 {
		return failure(honeyant.NotPermitted, "it does not allow what %s needs", q.Target)
	}
	reading, stop := context.WithCancel(ctx)
	defer stop()
	cmd := exec.CommandContext(reading, "journalctl", journalArguments(q, matches)...)
	cmd.Env = []string{"PATH=" + isolation.DefaultPath} // with NOTIFY_SOCKET, it would report its exit there
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if errors.Is(cmd.Err, exec.ErrNotFound) {
		return failure(honeyant.Unsupported, "it has no journal; look into the log of its supervisor")
	}
	out, in := io.Pipe()
	cmd.Stdout = in
	go func() { in.CloseWithError(compose.Run(cmd)) }()
	defer out.Close()
	if err := l.send(frameAccepted, nil); err != nil {
		return err
	}
	send := copyEntries
	if !q.Until.IsZero() {
		send = copyReversed
	}
	err = send(stream{l, frameData}, out, func(e *entry) bool { return e.Cursor != q.Cursor && !e.Time.Before(since) && !q.isLate(e.Time) })
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

// copyEntries sends what it has whenever the journal pauses.
func copyEntries(to io.Writer, journal io.Reader, wanted func(*entry) bool) error {
	in, out := bufio.NewReaderSize(journal, entryBytes), bufio.NewWriterSize(to, frameBytes)
	for {
		text, err := in.ReadSlice('\n') // the pieces of a longer one are no entries
		if err != nil && err != bufio.ErrBufferFull {
			return errors.Join(out.Flush(), unlessEnd(err))
		}
		e, valid := parseEntry(text)
		if valid && wanted(&e) {
			_ = json.NewEncoder(out).Encode(e) // Flush repeats the error
		}
		if ahead, _ := in.Peek(in.Buffered()); bytes.Contains(ahead, []byte("\n")) {
			continue
		}
		if err := out.Flush(); err != nil {
			return err
		}
	}
}

func unlessEnd(err error) error {
	if err == io.EOF {
		return nil
	}
	return fmt.Errorf("its journal cannot be read: %w", err)
}

func parseEntry(text []byte) (_ entry, valid bool) {
	var fields struct {
		Cursor  string          `json:"__CURSOR"`
		Micros  int64           `json:"__REALTIME_TIMESTAMP,string"`
		Message json.RawMessage `json:"MESSAGE"`
	}
	if json.Unmarshal(text, &fields) != nil || fields.Cursor == "" {
		return entry{}, false
	}
	var message string
	if json.Unmarshal(fields.Message, &message) != nil {
		var numbers []byte                           // of a message that is not printable
		_ = json.Unmarshal(fields.Message, &numbers) // then it is empty
		message = string(numbers)
	}
	return entry{Cursor: fields.Cursor, Time: time.UnixMicro(fields.Micros).UTC(), Text: cleanText(message)}, true
}

// cleanText keeps the lines of a message apart.
func cleanText(message string) string {
	if len(message) > textBytes {
		message = strings.ToValidUTF8(message[:textBytes], "") + " [cut]"
	}
	message = colours.ReplaceAllString(message, "")
	message = strings.ReplaceAll(message, "\t", "    ")
	lines := strings.Split(strings.TrimRight(message, "\n"), "\n")
	for i, line := range lines {
		lines[i] = parse.Clean(strings.TrimSuffix(line, "\r"))
	}
	return strings.Join(lines, "\n")
}
