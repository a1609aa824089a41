//go:build linux && !desk

package remote

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/spec"
)

// journal stands in for that of a machine.
type journal struct {
	mu      sync.Mutex
	entries []entry
}

func (j *journal) write(texts ...string) {
	for _, text := range texts {
		time.Sleep(time.Millisecond)
		j.mu.Lock()
		j.entries = append(j.entries, entry{Cursor: fmt.Sprint(len(j.entries)), Time: time.Now(), Text: text})
		j.mu.Unlock()
	}
}

func (j *journal) read() []entry {
	j.mu.Lock()
	defer j.mu.Unlock()
	return slices.Clone(j.entries)
}

func (j *journal) serve(l *link) {
	var r request
	f, err := l.receive()
	if err != nil || json.Unmarshal(f.body, &r) != nil || l.send(frameAccepted, nil) != nil {
		return
	}
	next := max(0, len(j.read())-r.Logs.Lines)
	if r.Logs.Cursor != "" {
		next = 1 + slices.IndexFunc(j.read(), func(e entry) bool { return e.Cursor == r.Logs.Cursor })
	}
	for ; l.ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
		for _, e := range j.read()[next:] {
			_ = json.NewEncoder(stream{l, frameData}).Encode(e)
			next++
		}
		if !r.Logs.Follow {
			_ = l.sendJSON(frameOutcome, outcome{})
			return
		}
	}
}

// withJournals returns those of three machines, from index 1 on. A fourth allows nothing.
func withJournals(t *testing.T) (*rig, *[4]journal) {
	r, journals := newRig(t, services, services, services, spec.AllowedRoles{}), new([4]journal)
	for _, s := range r.servers[:3] {
		l := s.Network.Listen("test")
		context.AfterFunc(t.Context(), func() { l.Close() })
		go func() {
			for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
				go journals[s.Self].serve(newLink(t.Context(), conn))
			}
		}()
	}
	caller := r.world.Node(9, "n9")
	context.AfterFunc(t.Context(), func() { caller.Close() })
	r.Dial = func(ctx context.Context, node honeyant.NodeID) (io.ReadWriteCloser, error) {
		ctx, cancel := context.WithTimeout(ctx, dialDeadline)
		defer cancel()
		return caller.Dial(ctx, node.String(), node, "test")
	}
	t.Cleanup(func() { time.Sleep(time.Minute) }) // for the goroutines that sleep
	return r, journals
}

func TestTailMergesByTimeAndNamesTheSilent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, journals := withJournals(t)
		journals[1].write("too old", "one")
		journals[2].write("two\nthree")
		journals[1].write("four")
		r.world.Cut(9, 3)
		began := time.Now()
		log, err := r.Tail(t.Context(), db, 4, time.Time{})
		r.must(err)
		var got string
		for _, line := range log.Lines {
			got += line.Machine + " " + line.Text + ", "
		}
		if got != "box1 one, box2 two, box2 three, box1 four, " || time.Since(began) > tailDeadline {
			t.Errorf("after %v: %s", time.Since(began), got)
		}
		if len(log.Missing) != 1 || !strings.Contains(log.Missing[0].Error(), "box3") {
			t.Errorf("missing: %v", log.Missing)
		}
		if _, err := r.Tail(t.Context(), shop, 4, time.Time{}); !errors.Is(err, honeyant.NotExist) {
			t.Errorf("an unknown application: %v", err)
		}
	})
}

func TestFollowShowsEachLineOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, journals := withJournals(t)
		journals[1].write("old")
		log, err := r.Tail(t.Context(), db, 0, time.Time{})
		if err != nil || len(log.Lines) > 0 {
			t.Fatal(log, err)
		}
		journals[1].write("first")
		var out output
		go r.Follow(t.Context(), db, log, Follower{
			Line: func(l Line) { fmt.Fprint(&out, l.Machine, " ", l.Text, ", ") },
			Lost: func(err error) { fmt.Fprint(&out, "lost box1: ", strings.Contains(err.Error(), "box1"), ", ") },
			Back: func(machine string) { fmt.Fprint(&out, machine, " back, ") }})
		r.await(&out, "first")
		r.world.Cut(9, 1)
		journals[1].write("last words")
		journals[2].write("moved")
		time.Sleep(5 * time.Minute)
		r.world.Heal(9, 1)
		time.Sleep(5 * time.Minute)
		if got := out.String(); got != "box1 first, box2 moved, lost box1: true, box1 back, box1 last words, " {
			t.Error(got)
		}
	})
}

func TestATailIsBounded(t *testing.T) {
	kept, text := tail{most: MostLines}, strings.Repeat("x", textBytes)
	for range MostLines {
		kept.add(Line{Text: text})
	}
	if len(kept.lines) != tailBytes/textBytes {
		t.Errorf("%d lines", len(kept.lines))
	}
}

func TestAMachineShowsOnlyWhatItAllows(t *testing.T) {
	r := newRig(t, services, spec.AllowedRoles{Sites: true}, spec.AllowedRoles{})
	r.deploy(70001, nil)
	for i, want := range []string{
		"[SYSLOG_IDENTIFIER=honeyant-service-db] [SYSLOG_IDENTIFIER=honeyant-service-apps:shop SYSLOG_IDENTIFIER=honeyant-job-shop]",
		"[] [_SYSTEMD_UNIT=honeyant-php@70001.service]",
		"[] []",
	} {
		ofService, err := r.servers[i].matches(t.Context(), db)
		ofApp, err2 := r.servers[i].matches(t.Context(), shop)
		if got := fmt.Sprint(ofService, ofApp); got != want {
			t.Errorf("machine %d: %s, %v, %v", i+1, got, err, err2)
		}
	}
	if _, err := r.open(t.Context(), 3, request{Logs: &logQuery{Target: shop, Lines: 1}}); !errors.Is(err, honeyant.NotPermitted) {
		t.Errorf("without consent: %v", err)
	}
}

func TestTheJournalsEntriesBecomeText(t *testing.T) {
	r := newRig(t, services)
	dir := t.TempDir()
	printed := func(cursor string, age time.Duration, message string) string {
		return fmt.Sprintf(`{"__CURSOR":%q,"__REALTIME_TIMESTAMP":"%d","MESSAGE":%s}`+"\n", cursor, time.Now().Add(-age).UnixMicro(), message)
	}
	r.must(os.WriteFile(dir+"/entries", []byte(printed("a", 2*time.Hour, `"too old"`)+
		printed("b", 0, `"\u001b[31mred\u001b[0m\tline\r\n\u001b]0;title\u0007"`)+
		printed("c", 0, `[104,105,255]`)+
		printed("d", 0, `"`+strings.Repeat("x", 2*entryBytes)+`"`)+
		printed("e", 0, `"`+strings.Repeat("y", 2*textBytes)+`"`)), 0o644))
	r.must(os.WriteFile(dir+"/journalctl", []byte("#!/bin/sh\ncat "+dir+"/entries; echo damaged >&2; exit 1\n"), 0o755))
	t.Setenv("PATH", dir)
	log, err := r.Tail(t.Context(), db, 10, time.Now().Add(-time.Hour))
	r.must(err)
	var got []string
	for _, line := range log.Lines {
		got = append(got, line.Text)
	}
	if want := []string{"red    line", `\x1b]0;title\a`, `hi\xff`, strings.Repeat("y", textBytes) + " [cut]"}; !slices.Equal(got, want) {
		t.Errorf("%.40q", got)
	}
	if !strings.Contains(fmt.Sprint(log.Missing), "box1: its journal cannot be read: damaged") {
		t.Errorf("missing: %v", log.Missing)
	}
}

func TestALogEndsAtATime(t *testing.T) {
	r, dir := newRig(t, services), t.TempDir()
	var newestFirst string
	for second := 4; second > 0; second-- {
		newestFirst += fmt.Sprintf(`{"__CURSOR":"c","__REALTIME_TIMESTAMP":"%d000000","MESSAGE":"%[1]d"}`+"\n", second)
	}
	script := "#!/bin/sh\ncase $* in *'--reverse --until=@3.000005 '*) echo '" + newestFirst + "';; esac\n"
	r.must(os.WriteFile(dir+"/journalctl", []byte(script), 0o755))
	t.Setenv("PATH", dir)
	log, err := r.TailUntil(t.Context(), db, 2, time.Time{}, time.Unix(3, 5000))
	if err != nil || len(log.Lines) != 2 || log.Lines[0].Text != "2" || log.Lines[1].Text != "3" || len(log.Missing) > 0 {
		t.Errorf("%+v, %v", log, err)
	}
}

func TestAMachineThatIgnoresTheEndIsNamed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, journals := withJournals(t)
		journals[1].write("early")
		until := time.Now()
		journals[1].write("late")
		log, err := r.TailUntil(t.Context(), db, 10, time.Time{}, until)
		if err != nil || len(log.Lines) != 1 || !strings.Contains(fmt.Sprint(log.Missing), "too old for --until") {
			t.Errorf("%+v, %v", log, err)
		}
	})
}
