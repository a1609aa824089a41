package torture

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"sort"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/test/internal/fairclock"
)

// What a program can do to a key. A key is a register whose values rise, or a set.
const (
	put   = "put"   // a register's next value, which one program alone may succeed in putting
	get   = "get"   // 0 if it does not exist
	add   = "add"   // to a set
	list  = "list"  // all of a set
	count = "count" // its size
	other = "other" // anything that the history need not check
	wrong = "wrong" // the program itself saw a broken promise, which Err describes
	// undo is the test's own line. Changes from Begin to End may be gone: those of Key, whose loss
	// the colony has reported, or without a key all that followed some moment.
	undo = "undo"
)

// op is one line of the history. A put or add also has a line without End before it begins.
type op struct {
	Machine  string
	Workload string
	Do, Key  string
	Value    int64   `json:",omitempty"`
	Values   []int64 `json:",omitempty"`
	Begin    time.Duration
	End      time.Duration `json:",omitempty"`
	Err      string        `json:",omitempty"`
}

func (o op) succeeded() bool { return o.End != 0 && o.Err == "" }

func (o op) String() string {
	return strings.TrimSpace(fmt.Sprintf("[%.3f to %.3f] %s: %s %s %d %s", o.Begin.Seconds(), o.End.Seconds(), o.Machine, o.Do, o.Key, o.Value, o.Err))
}

const tick = fairclock.Tick

func now() time.Duration { return fairclock.Now() }

// history is a file on the host to which all programs append.
type history struct {
	path string
	read int64
	ops  []op
}

// update reads the new lines.
func (h *history) update() error {
	f, err := os.Open(h.path)
	if err != nil {
		return err
	}
	defer f.Close()
	if _, err := f.Seek(h.read, 0); err != nil {
		return err
	}
	for r := bufio.NewReader(f); ; {
		line, err := r.ReadBytes('\n')
		if err != nil {
			return nil // the rest of the line comes later
		}
		h.read += int64(len(line))
		var o op
		// A kill can cut a line short. The next one then follows it directly.
		if err := json.Unmarshal(line[max(0, bytes.LastIndex(line, []byte(`{"Machine"`))):], &o); err != nil {
			return fmt.Errorf("history: %w: %q", err, line)
		}
		h.ops = append(h.ops, o)
	}
}

// changes is what programs did to one key.
type changes struct {
	tried map[int64]time.Duration // when each value was first tried
	acked []op                    // by End
	most  []op                    // most[i] has the largest value of acked[:i+1]

	unsure []op // acknowledged, and then perhaps undone
}

// judge returns the broken promises in ops. A change that failed or never ended may or may not
// have happened.
func judge(ops []op) (findings []string) {
	keys := map[string]*changes{}
	undone := slices.DeleteFunc(slices.Clone(ops), func(o op) bool { return o.Do != undo })
	for _, o := range ops {
		if keys[o.Key] == nil {
			keys[o.Key] = &changes{tried: map[int64]time.Duration{}}
		}
		if c := keys[o.Key]; o.Do == put || o.Do == add {
			c.tried[o.Value] = min(o.Begin, cmp.Or(c.tried[o.Value], o.Begin))
			switch {
			case !o.succeeded():
			case slices.ContainsFunc(undone, func(u op) bool { return (u.Key == "" || u.Key == o.Key) && o.End >= u.Begin && o.Begin < u.End }):
				c.unsure = append(c.unsure, o)
			default:
				c.acked = append(c.acked, o)
			}
		}
	}
	for _, u := range undone {
		if u.Key == "" {
			findings = append(findings, oneMoment(ops, keys, u)...)
		}
	}
	for _, c := range keys {
		findings = append(findings, c.index()...)
	}
	for _, o := range ops {
		if o.Do == wrong {
			findings = append(findings, "wrong: "+o.String())
		} else if finding := keys[o.Key].explain(o); finding != "" {
			findings = append(findings, finding)
		}
	}
	return findings
}

// oneMoment demands that a restore shows no change without all that were acknowledged before it.
func oneMoment(ops []op, keys map[string]*changes, restore op) []string {
	var gone, kept op
	for _, read := range ops {
		if read.Begin < restore.End || !read.succeeded() || read.Do != get && read.Do != list {
			continue
		}
		for _, o := range keys[read.Key].unsure {
			there := read.Do == get && read.Value >= o.Value || slices.Contains(read.Values, o.Value)
			if there && o.Begin > kept.Begin {
				kept = o
			} else if !there && (gone.End == 0 || o.End < gone.End) {
				gone = o
			}
		}
	}
	if gone.End != 0 && kept.Begin > gone.End {
		return []string{fmt.Sprintf("no single moment: the restore has %s, but not %s", kept, gone)}
	}
	return nil
}

// index sorts the acknowledged changes, and reports those that succeeded twice.
func (c *changes) index() (findings []string) {
	slices.SortFunc(c.acked, func(a, b op) int { return cmp.Compare(a.End, b.End) })
	first := map[int64]op{}
	var most op
	for _, o := range c.acked {
		if rival, ok := first[o.Value]; ok {
			findings = append(findings, fmt.Sprintf("two owners: %s and %s", rival, o))
		}
		if first[o.Value] = o; o.Value > most.Value {
			most = o
		}
		c.most = append(c.most, most)
	}
	return findings
}

// explain says why the changes cannot have led to what a read saw, or returns "".
func (c *changes) explain(read op) string {
	if !read.succeeded() {
		return ""
	}
	before := sort.Search(len(c.acked), func(i int) bool { return c.acked[i].End >= read.Begin })
	values := read.Values
	switch read.Do {
	case get:
		if before > 0 && read.Value < c.most[before-1].Value {
			return fmt.Sprintf("lost or stale: %s after %s", read, c.most[before-1])
		}
		if read.Value != 0 {
			values = []int64{read.Value}
		}
	case count:
		if read.Value < int64(before) {
			return fmt.Sprintf("lost or stale: %s after %d acknowledged additions", read, before)
		}
	}
	seen := map[int64]bool{}
	for _, v := range values {
		if at, ok := c.tried[v]; !ok || at > read.End || seen[v] {
			return fmt.Sprintf("invented: %s has %d, which nobody wrote, or has it twice", read, v)
		}
		seen[v] = true
	}
	if read.Do == list {
		lost := slices.DeleteFunc(slices.Clone(c.acked[:before]), func(o op) bool { return seen[o.Value] })
		if len(lost) > 0 {
			return fmt.Sprintf("lost: %s lacks %d of %d, first %s", read, len(lost), before, lost[0])
		}
	}
	return ""
}

func TestJudge(t *testing.T) {
	at := func(begin, end time.Duration, do string, v int64, vs ...int64) op {
		return op{Do: do, Value: v, Values: vs, Begin: begin, End: end}
	}
	failed := op{Do: put, Value: 2, Begin: 3, End: 4, Err: "EIO"}
	of := func(key string, o op) op { o.Key = key; return o }
	rows := func(last ...op) []op {
		return append([]op{of("a", at(1, 2, add, 1)), of("a", at(4, 5, add, 2)), of("a", at(6, 7, add, 3))}, last...)
	}
	for name, c := range map[string]struct {
		want string
		ops  []op
	}{
		"read during a write":  {"", []op{at(1, 2, put, 1), at(3, 6, put, 2), at(4, 5, get, 1), at(4, 5, get, 2)}},
		"failed write":         {"", []op{at(1, 2, put, 1), failed, at(5, 6, get, 1), at(7, 8, get, 2), at(9, 10, put, 2)}},
		"unfinished addition":  {"", []op{at(1, 0, add, 1), at(2, 3, list, 0), at(4, 5, list, 0, 1)}},
		"old value":            {"lost or stale", []op{at(1, 2, put, 1), at(3, 4, put, 2), at(5, 6, get, 1)}},
		"missing file":         {"lost or stale", []op{at(1, 2, put, 1), at(3, 4, get, 0)}},
		"short file":           {"lost or stale", []op{at(1, 2, add, 1), at(3, 4, count, 0)}},
		"value of the future":  {"invented", []op{at(1, 2, get, 1), at(3, 4, put, 1)}},
		"doubled row":          {"invented", []op{at(1, 2, add, 1), at(3, 4, list, 0, 1, 1)}},
		"missing row":          {"lost", []op{at(1, 2, add, 1), at(1, 2, add, 2), at(3, 4, list, 0, 2)}},
		"one value, two locks": {"two owners", []op{at(1, 2, put, 1), at(3, 4, put, 1)}},

		"restore":           {"", rows(at(3, 8, undo, 0), of("a", at(9, 10, list, 0, 1, 2)))},
		"too old a restore": {"lost", rows(at(3, 8, undo, 0), of("a", at(9, 10, list, 0)))},
		"restore with gap":  {"no single moment", rows(at(3, 8, undo, 0), of("a", at(9, 10, list, 0, 1, 3)))},
		"loss after it":     {"lost", rows(at(3, 4, undo, 0), of("a", at(9, 10, list, 0, 1, 2)))},
		"reported loss":     {"", rows(of("a", at(0, 8, undo, 0)), of("a", at(9, 10, list, 0, 1)))},
		"another's report":  {"lost", rows(of("b", at(0, 8, undo, 0)), of("a", at(9, 10, list, 0, 1)))},
	} {
		if got, _, _ := strings.Cut(strings.Join(judge(c.ops), "\n"), ":"); got != c.want {
			t.Errorf("%s: found %q, want %q", name, got, c.want)
		}
	}
}
