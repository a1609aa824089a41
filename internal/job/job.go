// Package job runs long commands. A job has no deadline, tells its progress, and goes on when the
// command that started it has ended.
package job

import (
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/worker"
)

const (
	// MaxRunning is how many jobs run at a time.
	MaxRunning = 16
	// maxEnded and keepEnded bound the outcomes that wait for their commands.
	maxEnded  = 32
	keepEnded = 10 * time.Minute
)

// Status is a job at one moment.
type Status struct {
	ID, Name    string // the ID cannot be guessed: whoever has it may read the result
	Began       time.Time
	Stage       string
	Done, Total uint64        // within the stage; Total 0: unknown
	Left        time.Duration // of the stage; 0: unknown
	Ended       time.Time     // zero while it runs
	Result      any
	Err         error
}

type job struct {
	key string

	mu     sync.Mutex // guards the fields below
	status Status
	since  time.Time // when the stage began
	first  uint64    // Done at that time
}

type contextKey struct{}

// Tell notes the progress of the job in which ctx runs. Outside a job it does nothing. The stage is
// a few words for people, such as "checking names".
func Tell(ctx context.Context, stage string, done, total uint64) {
	j, ok := ctx.Value(contextKey{}).(*job)
	if !ok {
		return
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	if stage != j.status.Stage || done < j.first {
		j.since, j.first = time.Now(), done
	}
	j.status.Stage, j.status.Done, j.status.Total = stage, done, total
}

func (j *job) now() Status {
	j.mu.Lock()
	defer j.mu.Unlock()
	s := j.status
	if s.Done > j.first && s.Total > s.Done {
		s.Left = time.Duration(float64(time.Since(j.since)) * float64(s.Total-s.Done) / float64(s.Done-j.first))
	}
	return s
}

// Table holds jobs. It is safe for concurrent use.
type Table struct {
	ctx     context.Context
	stop    context.CancelFunc
	running sync.WaitGroup

	mu   sync.Mutex
	jobs []*job // in the order in which they began or ended
}

// NewTable returns a table whose jobs end with ctx.
func NewTable(ctx context.Context) *Table {
	ctx, stop := context.WithCancel(ctx)
	return &Table{ctx: ctx, stop: stop}
}

// Start runs a job, or joins the running one with that name and key. Errors: Conflict if too many
// run, Unavailable after Close.
func (t *Table) Start(name, key string, run func(context.Context) (any, error)) (_ Status, joined bool, _ error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if err := t.ctx.Err(); err != nil {
		return Status{}, false, honeyant.E("job.Start", honeyant.Unavailable, name, err)
	}
	running := 0
	for _, j := range t.jobs {
		if s := j.now(); s.Ended.IsZero() {
			if running++; s.Name == name && j.key == key {
				return s, true, nil
			}
		}
	}
	if running >= MaxRunning {
		return Status{}, false, honeyant.E("", honeyant.Conflict, "", errors.New("too many long commands are running; try again when one has ended (honeyant worker ls)"))
	}
	j := &job{key: key, status: Status{ID: rand.Text(), Name: name, Began: time.Now()}}
	t.jobs = append(t.jobs, j)
	t.running.Go(func() {
		result, err := Run(context.WithValue(t.ctx, contextKey{}, j), name, run)
		t.mu.Lock()
		defer t.mu.Unlock()
		t.jobs = slices.DeleteFunc(t.jobs, func(other *job) bool { return other == j })
		if t.ctx.Err() != nil {
			return // the outcome may be only an echo of the end
		}
		j.mu.Lock()
		j.status.Ended, j.status.Result, j.status.Err = time.Now(), result, err
		j.mu.Unlock()
		t.jobs = append(t.jobs, j)
		t.forget()
	})
	return j.now(), false, nil
}

// Run runs a command of the leader, long or short. A panic fails only that command.
func Run(ctx context.Context, name string, run func(context.Context) (any, error)) (_ any, err error) {
	ctx = worker.WithWork(ctx, "the command "+name)
	defer worker.Catch(ctx, &err)
	return run(ctx)
}

// forget drops the oldest outcomes.
func (t *Table) forget() {
	kept := 0
	for i, j := range slices.Backward(t.jobs) {
		if ended := j.now().Ended; !ended.IsZero() {
			if kept++; kept > maxEnded || time.Since(ended) > keepEnded {
				t.jobs = slices.Delete(t.jobs, i, i+1)
			}
		}
	}
}

// List returns the jobs that run or have ended lately.
func (t *Table) List() []Status {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.forget()
	var all []Status
	for _, j := range t.jobs {
		all = append(all, j.now())
	}
	return all
}

// Close ends the jobs and waits for them.
func (t *Table) Close() {
	t.mu.Lock()
	t.stop()
	t.mu.Unlock()
	t.running.Wait()
}
