// This file keeps a bug or a damaged record from stopping more than the work that met it. Such
// a fault follows the work to each new leader, so ending the process would end the colony.
//
// A context carries the List that `honeyant status` shows. Without one, a panic is not caught.

package worker

import (
	"context"
	"fmt"
	"log/slog"
	"runtime/debug"
	"slices"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
)

const (
	// keep is how long a defect is listed after it last occurred.
	keep = time.Hour
	// logEvery bounds how often one is logged.
	logEvery = time.Minute
	// maxListed and maxCause bound a list's entries, and the characters of their causes.
	maxListed = 8
	maxCause  = 300
)

// Defect is a piece of work that has failed.
type Defect struct {
	Work  string // such as "the job trash"
	Cause string // of the last failure

	last, logged time.Time
}

// Defects holds the recent defects. A nil List notes nothing. Safe for concurrent use.
type Defects struct {
	log *slog.Logger

	mu  sync.Mutex
	all []Defect // the latest is last
}

// NewDefects returns an empty list that also logs its defects.
func NewDefects(log *slog.Logger) *Defects { return &Defects{log: log} }

// Note records that some work has failed. The details are for the log.
func (l *Defects) Note(work string, cause error, details ...any) {
	if l != nil && l.add(work, fmt.Sprintf("%.*s", maxCause, cause)) {
		l.log.Error("internal error", append([]any{"in", work, "error", cause}, details...)...)
	}
}

func (l *Defects) add(work, cause string) (log bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	d := Defect{Work: work, Cause: cause, last: time.Now()}
	if n := slices.IndexFunc(l.all, func(old Defect) bool { return old.Work == work }); n >= 0 {
		d.logged = l.all[n].logged
		l.all = slices.Delete(l.all, n, n+1)
	}
	if len(l.all) == maxListed {
		l.all = slices.Delete(l.all, 0, 1)
	}
	log = d.last.Sub(d.logged) >= logEvery
	if log {
		d.logged = d.last
	}
	l.all = append(l.all, d)
	return log
}

// Recent returns the defects of the last hour.
func (l *Defects) Recent() []Defect {
	if l == nil {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(l.all), func(d Defect) bool { return time.Since(d.last) > keep })
}

// Panicked notes what recover has returned, and returns it as an error of kind Internal. A nil
// List panics again, because nobody would be told.
func (l *Defects) Panicked(work string, value any) error {
	if l == nil {
		panic(value)
	}
	err := honeyant.E("", honeyant.Internal, "", fmt.Errorf("panic: %v", value))
	l.Note(work, err, "stack", string(debug.Stack()))
	return err
}

type (
	listKey struct{}
	workKey struct{}
)

// WithDefects returns a context whose defects go to l.
func WithDefects(ctx context.Context, l *Defects) context.Context {
	return context.WithValue(ctx, listKey{}, l)
}

// DefectsOf returns the list of a context, or nil.
func DefectsOf(ctx context.Context) *Defects {
	l, _ := ctx.Value(listKey{}).(*Defects)
	return l
}

// WithWork names the work of a context, for Catch and Guard.
func WithWork(ctx context.Context, work string) context.Context {
	return context.WithValue(ctx, workKey{}, work)
}

// Catch turns a panic into an error. It must itself be the deferred function.
func Catch(ctx context.Context, err *error) {
	if value := recover(); value != nil {
		work, named := ctx.Value(workKey{}).(string)
		if !named {
			work = "the leader's background work"
		}
		*err = DefectsOf(ctx).Panicked(work, value)
	}
}

// Guard returns f with Catch, for a goroutine of its own.
func Guard(ctx context.Context, f func() error) func() error {
	return func() (err error) {
		defer Catch(ctx, &err)
		return f()
	}
}
