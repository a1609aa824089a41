package sim_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"path"
	"reflect"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/chunk"
	"github.com/honeyant/honeyant/storage/maintenance"
	"github.com/honeyant/honeyant/storage/replica"
	"github.com/honeyant/honeyant/test/sim"
)

// mishap is how a call fails.
type mishap string

const (
	callRefused   mishap = "refused"   // it has no effect
	callUnknown   mishap = "unknown"   // it has had its effect
	callCancelled mishap = "cancelled" // it has its effect after the caller has gone on
)

// callSite is a call, with the lines of the job that lead to it.
type callSite struct {
	name    string
	changes bool
}

func (s callSite) mishaps() []mishap {
	if s.changes {
		return []mishap{callRefused, callUnknown, callCancelled}
	}
	return []mishap{callRefused}
}

// jobFaults stands between the jobs and the metadata, the stores and the bucket. Only the first
// call from each site may fail.
type jobFaults struct {
	s3   http.RoundTripper
	late sync.WaitGroup

	mu     sync.Mutex            // guards the rest
	choose func(callSite) mishap // nil: off
	seen   []callSite
	struck []string
	last   time.Time // of these
	hired  int       // rises with each leadership
	leader meta.Doer
}

func (f *jobFaults) locked(do func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	do()
}

var jobCode = regexp.MustCompile(`honeyant/(storage/(maintenance|backup|retention|holdings)|filesystem/(snapshot|trash)|daemon/drill|meta/setting)\.`)

// jobLines returns where a job is calling from, or nothing if the caller is no job.
func jobLines() string {
	var lines []string
	stack := make([]uintptr, 100)
	frames := runtime.CallersFrames(stack[:runtime.Callers(3, stack)])
	for more := true; more; {
		var frame runtime.Frame
		frame, more = frames.Next()
		if strings.Contains(frame.Function, "daemon/handlers.") || strings.Contains(frame.Function, "(*Table).Run") {
			return ""
		}
		if len(lines) < 3 && jobCode.MatchString(frame.Function) {
			lines = append(lines, fmt.Sprintf("%s:%d", path.Base(frame.File), frame.Line))
		}
	}
	return strings.Join(lines, ",")
}

func (f *jobFaults) strike(what string, changes bool) mishap {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.choose == nil {
		return ""
	}
	lines := jobLines()
	site := callSite{what + "," + lines, changes}
	if lines == "" || slices.Contains(f.seen, site) {
		return ""
	}
	f.seen = append(f.seen, site)
	how := f.choose(site)
	if how != "" {
		f.struck = append(f.struck, fmt.Sprint(site.name, " ", how))
		f.last = time.Now()
	}
	return how
}

// through makes a call, or lets it fail.
func through[T any](ctx context.Context, f *jobFaults, what string, changes bool, call func(context.Context) (T, error)) (none T, _ error) {
	cause := io.ErrUnexpectedEOF
	switch f.strike(what, changes) {
	case "":
		return call(ctx)
	case callUnknown:
		_, _ = call(ctx)
	case callCancelled:
		cause = context.Canceled
		f.late.Go(func() {
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
			defer cancel()
			sim.Sleep(3 * time.Second)
			_, _ = call(ctx)
		})
	}
	return none, honeyant.E("test", honeyant.Unavailable, what, cause)
}

func (f *jobFaults) plain(ctx context.Context, what string, changes bool, call func(context.Context) error) error {
	_, err := through(ctx, f, what, changes, func(ctx context.Context) (any, error) { return nil, call(ctx) })
	return err
}

// RoundTrip fails with 403, which the client does not repeat by itself.
func (f *jobFaults) RoundTrip(r *http.Request) (*http.Response, error) {
	var body []byte
	if r.Body != nil {
		body, _ = io.ReadAll(r.Body)
		r.Body.Close()
	}
	changes := r.Method != http.MethodGet && r.Method != http.MethodHead
	answer, err := through(r.Context(), f, r.Method, changes, func(ctx context.Context) (*http.Response, error) {
		r := r.Clone(ctx)
		r.Body = io.NopCloser(bytes.NewReader(body))
		return f.s3.RoundTrip(r)
	})
	if err == nil || r.Context().Err() != nil {
		return answer, err
	}
	denied := strings.NewReader("<Error><Code>AccessDenied</Code></Error>")
	return &http.Response{StatusCode: http.StatusForbidden, Header: http.Header{}, Body: io.NopCloser(denied), Request: r}, nil
}

// Wrap implements maintenance.JobWrapper.
func (f *jobFaults) Wrap(c maintenance.JobCalls) maintenance.JobCalls {
	f.locked(func() { f.hired++ })
	return maintenance.JobCalls{Meta: faultyMeta{c.Meta.(meta.ChunkWatcher), c.Meta, f},
		Chunks: faultyChunks{c.Chunks.(*replica.Client), f}, SyncLogs: faultyLogs{c.SyncLogs.(replica.SyncLogs), f}}
}

type faultyMeta struct {
	meta.ChunkWatcher
	next meta.Doer
	f    *jobFaults
}

func (m faultyMeta) Do(ctx context.Context, op meta.Op) (meta.Reply, error) {
	m.f.locked(func() { m.f.leader = m.next })
	own := reflect.New(reflect.TypeOf(op).Elem()) // the caller may use op again
	own.Elem().Set(reflect.ValueOf(op).Elem())
	return through(ctx, m.f, own.Elem().Type().Name(), !meta.ReadOnly(op), func(ctx context.Context) (meta.Reply, error) {
		return m.next.Do(ctx, own.Interface().(meta.Op))
	})
}

type faultyChunks struct {
	*replica.Client
	f *jobFaults
}

func (c faultyChunks) Copy(ctx context.Context, ref honeyant.ChunkRef, to honeyant.StoreID) (honeyant.Generation, honeyant.ChunkSum, error) {
	r, err := through(ctx, c.f, "Copy", true, func(ctx context.Context) (r replica.Result, err error) {
		r.Generation, r.Sum, err = c.Client.Copy(ctx, ref, to)
		return r, err
	})
	return r.Generation, r.Sum, err
}

func (c faultyChunks) Write(ctx context.Context, id honeyant.ChunkID, data []byte, targets []honeyant.StoreID,
	next func([]honeyant.StoreID) (honeyant.StoreID, bool)) (honeyant.ChunkRef, error) {
	data = bytes.Clone(data)
	return through(ctx, c.f, "Write", true, func(ctx context.Context) (honeyant.ChunkRef, error) {
		return c.Client.Write(ctx, id, data, targets, next)
	})
}

func (c faultyChunks) Read(ctx context.Context, ref honeyant.ChunkRef, p []byte, off uint32) error {
	return c.f.plain(ctx, "Read", false, func(ctx context.Context) error { return c.Client.Read(ctx, ref, p, off) })
}

func (c faultyChunks) Delete(ctx context.Context, store honeyant.StoreID, id honeyant.ChunkID, gen honeyant.Generation) error {
	return c.f.plain(ctx, "Delete", true, func(ctx context.Context) error { return c.Client.Delete(ctx, store, id, gen) })
}

func (c faultyChunks) Verify(ctx context.Context, store honeyant.StoreID, id honeyant.ChunkID, gen honeyant.Generation) (honeyant.ChunkSum, error) {
	return through(ctx, c.f, "Verify", false, func(ctx context.Context) (honeyant.ChunkSum, error) { return c.Client.Verify(ctx, store, id, gen) })
}

func (c faultyChunks) Stat(ctx context.Context, store honeyant.StoreID, id honeyant.ChunkID, gen honeyant.Generation) (chunk.Info, error) {
	return through(ctx, c.f, "Stat", false, func(ctx context.Context) (chunk.Info, error) { return c.Client.Stat(ctx, store, id, gen) })
}

func (c faultyChunks) Buckets(ctx context.Context, store honeyant.StoreID) ([]uint64, error) {
	return through(ctx, c.f, "Buckets", false, func(ctx context.Context) ([]uint64, error) { return c.Client.Buckets(ctx, store) })
}

func (c faultyChunks) Bucket(ctx context.Context, store honeyant.StoreID, n int) ([]chunk.Info, error) {
	return through(ctx, c.f, "Bucket", false, func(ctx context.Context) ([]chunk.Info, error) { return c.Client.Bucket(ctx, store, n) })
}

type batchCall func(context.Context, []honeyant.ChunkRef, honeyant.StoreID) []replica.Result

func (c faultyChunks) batch(ctx context.Context, what string, changes bool, call batchCall, refs []honeyant.ChunkRef, store honeyant.StoreID) []replica.Result {
	all, err := through(ctx, c.f, what, changes, func(ctx context.Context) ([]replica.Result, error) { return call(ctx, refs, store), nil })
	if err != nil {
		return slices.Repeat([]replica.Result{{Err: err}}, len(refs))
	}
	return all
}

func (c faultyChunks) CopyAll(ctx context.Context, refs []honeyant.ChunkRef, to honeyant.StoreID) []replica.Result {
	return c.batch(ctx, "CopyAll", true, c.Client.CopyAll, refs, to)
}

func (c faultyChunks) VerifyAll(ctx context.Context, refs []honeyant.ChunkRef, store honeyant.StoreID) []replica.Result {
	return c.batch(ctx, "VerifyAll", false, c.Client.VerifyAll, refs, store)
}

func (c faultyChunks) DeleteAll(ctx context.Context, refs []honeyant.ChunkRef, store honeyant.StoreID) []replica.Result {
	return c.batch(ctx, "DeleteAll", true, c.Client.DeleteAll, refs, store)
}

type faultyLogs struct {
	replica.SyncLogs
	f *jobFaults
}

func (l faultyLogs) Seal(ctx context.Context, id honeyant.ChunkID, store honeyant.StoreID) (uint64, error) {
	return through(ctx, l.f, "SealLog", true, func(ctx context.Context) (uint64, error) { return l.SyncLogs.Seal(ctx, id, store) })
}

func (l faultyLogs) Check(ctx context.Context, id honeyant.ChunkID, store honeyant.StoreID, done uint64) (uint64, error) {
	return through(ctx, l.f, "CheckLog", true, func(ctx context.Context) (uint64, error) { return l.SyncLogs.Check(ctx, id, store, done) })
}

func (l faultyLogs) Read(ctx context.Context, id honeyant.ChunkID, store honeyant.StoreID) (last uint64, records [][]byte, err error) {
	err = l.f.plain(ctx, "ReadLog", false, func(ctx context.Context) (err error) {
		last, records, err = l.SyncLogs.Read(ctx, id, store)
		return err
	})
	return last, records, err
}

func (l faultyLogs) Remove(ctx context.Context, id honeyant.ChunkID, stores []honeyant.StoreID) error {
	return l.f.plain(ctx, "RemoveLog", true, func(ctx context.Context) error { return l.SyncLogs.Remove(ctx, id, stores) })
}

func (l faultyLogs) List(ctx context.Context, store honeyant.StoreID) ([]honeyant.ChunkID, error) {
	return through(ctx, l.f, "ListLogs", false, func(ctx context.Context) ([]honeyant.ChunkID, error) { return l.SyncLogs.List(ctx, store) })
}
