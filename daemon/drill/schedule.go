package drill

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/setting"
	"github.com/honeyant/honeyant/storage/backup"
)

const (
	every     = 30 * 24 * time.Hour
	firstAge  = 24 * time.Hour // of the oldest backup at the first drill
	retry     = time.Hour      // after a drill that did not pass; twice as long each time
	retryMost = 24 * time.Hour
	settle    = 5 * time.Minute // after a change of leader

	// These keep the record within a setting.
	maxProblems    = 24
	maxProblemText = 300
)

// settingName is where the metadata have the Record (doc/format/backup.md).
const settingName = "drill"

// Record is the schedule and the last outcome.
type Record struct {
	At       time.Time `json:"at,omitzero"` // when the last drill ended
	Next     time.Time `json:"next,omitzero"`
	Tries    int       `json:"tries,omitempty"` // since the last drill that passed
	Since    time.Time `json:"since,omitzero"`  // the first of them
	Problems []Problem `json:"problems,omitempty"`
}

// Problem is a source that has not passed.
type Problem struct {
	Source string `json:"source"`
	Failed bool   `json:"failed,omitempty"` // else it was not checked
	Text   string `json:"text"`
}

// Load reads the record.
func Load(ctx context.Context, d meta.Doer) (Record, error) {
	r, err := meta.Do(ctx, d, &meta.GetSetting{Name: settingName})
	if err != nil {
		return Record{}, err
	}
	return decode(r.Value), nil
}

// decode takes a damaged record for none, so that the next drill replaces it.
func decode(raw []byte) Record {
	r, err := setting.Decode[Record](settingName, raw)
	if err != nil {
		return Record{}
	}
	return r
}

// Status returns nil if no drill has ended yet.
func (r *Record) Status() *api.DrillStatus {
	if r.At.IsZero() {
		return nil
	}
	s := &api.DrillStatus{State: api.VerifyOK, At: r.At, Next: r.Next}
	if slices.ContainsFunc(r.Problems, func(p Problem) bool { return p.Failed }) {
		s.State = api.VerifyFailed
	} else if len(r.Problems) > 0 {
		s.State = api.VerifyUnchecked
	}
	return s
}

// try counts a drill that has not passed, or not yet.
func (r *Record) try(now time.Time) {
	if r.Tries++; r.Tries == 1 {
		r.Since = now
	}
	r.Next = now.Add(wait.Nth(r.Tries-1, retry, retryMost))
}

// end notes an outcome. A source that has failed stays so until it is known to be mended.
func (r *Record) end(report *api.VerifyReport) {
	var failed, open []Problem
	for _, s := range report.Sources {
		p := Problem{s.Title(), s.State == api.VerifyFailed, strings.ToValidUTF8(s.Problem[:min(len(s.Problem), maxProblemText)], "")}
		was := slices.IndexFunc(r.Problems, func(old Problem) bool { return old.Failed && old.Source == p.Source })
		switch {
		case s.State == api.VerifyOK:
		case p.Failed:
			failed = append(failed, p)
		case was >= 0:
			failed = append(failed, r.Problems[was])
		default:
			open = append(open, p)
		}
	}
	all := append(failed, open...)
	if r.At, r.Problems = report.At, all[:min(len(all), maxProblems)]; len(all) == 0 {
		*r = Record{At: r.At, Next: r.At.Add(every)}
		return
	}
	if r.Tries == 0 { // a person has asked: the job counts its drills when they begin
		r.try(r.At)
	}
	r.Next = r.At.Add(wait.Nth(r.Tries-1, retry, retryMost))
}

func (d *Drill) update(ctx context.Context, edit func(*Record)) error {
	return setting.Update(ctx, d.o.Leader, settingName, func(old []byte) ([]byte, error) {
		r := decode(old)
		edit(&r)
		return json.Marshal(r)
	})
}

// loggedFiles is how many lost files of each source the log names.
const loggedFiles = 10

func (d *Drill) remember(ctx context.Context, report *api.VerifyReport) error {
	for _, s := range report.Sources {
		if s.State != api.VerifyOK {
			d.o.Log.Warn("a backup has not passed the drill", "source", s.Title(), "state", s.State, "problem", s.Problem,
				"files", s.LostFiles[:min(len(s.LostFiles), loggedFiles)])
		}
	}
	// A leader with a full disk records nothing, and a person still needs the report.
	if err := d.update(ctx, func(r *Record) { r.end(report) }); err != nil {
		d.o.Log.Warn("the outcome of the drill was not recorded", "error", err)
	}
	return context.Cause(ctx)
}

// Job returns the job that runs a drill when one is due.
func (d *Drill) Job() worker.Job {
	return worker.Job{Name: "drill", Every: time.Minute, Delay: settle, Pace: 1, Backoff: time.Minute, MaxBackoff: time.Hour, Run: d.step}
}

func (d *Drill) step(life context.Context, p *worker.Pace) (bool, error) {
	if due, err := d.due(life); !due || err != nil {
		return false, err
	}
	ctx, cancel := context.WithCancel(life)
	defer cancel()
	d.mu.Lock()
	asked := d.asked > 0
	d.yield = cancel
	d.mu.Unlock()
	if asked {
		return false, nil
	}
	// First, so that drills which never end are repeated no more often than those that fail.
	err := d.update(ctx, func(r *Record) { r.try(time.Now().UTC().Truncate(time.Second)) })
	if err == nil {
		_, err = d.run(ctx, api.VerifyRequest{}, p)
	}
	if p.Progress("", 0, 0); ctx.Err() != nil {
		return false, life.Err()
	}
	return false, err
}

// due needs no quorum, and so wakes no idle colony.
func (d *Drill) due(ctx context.Context) (bool, error) {
	r, err := Load(ctx, d.o.Applied)
	if err != nil || !r.Next.IsZero() {
		left := time.Until(r.Next)
		return left <= 0 || left > every+retryMost, err // or a clock that was ahead would end the drills
	}
	list, err := backup.Summary(ctx, d.o.Applied)
	if err != nil {
		return false, err
	}
	return slices.ContainsFunc(list.Kept, func(k backup.Kept) bool { return time.Since(k.Made) >= firstAge }), nil
}
