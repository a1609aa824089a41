package buffers_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs/buffers"
)

// Who finds no room waits for those before it, presses for room, and leaves when its context ends;
// no more is ever handed out than the limit.
func TestPool(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := buffers.New(buffers.MinPool)
		if size := buffers.ClassSize(p.Top()); 2*size > p.Limit() {
			t.Errorf("buffers of %d bytes out of %d", size, p.Limit())
		}
		var out []*buffers.Buffer
		for b := p.Try(p.Top()); b != nil; b = p.Try(p.Top()) {
			out = append(out, b)
			if p.InUse() > p.Limit() {
				t.Fatalf("%d bytes are out", p.InUse())
			}
		}
		pressed := 0
		got := make(chan int, 2)
		for n := range 2 {
			go func() {
				if _, err := p.Get(t.Context(), p.Top(), func() { pressed++ }); err == nil {
					got <- n
				}
			}()
			synctest.Wait()
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := p.Get(ctx, 0, func() {}); honeyant.KindOf(err) != honeyant.Unavailable {
			t.Errorf("waiting ends with %v", err)
		}
		if p.Try(0) != nil || !p.Waiting() || pressed != 2 {
			t.Errorf("somebody passes those who wait: %v, pressed %d times", !p.Waiting(), pressed)
		}
		for n := range 2 {
			p.Put(out[n])
			if first := <-got; first != n {
				t.Errorf("number %d comes as number %d", first, n)
			}
		}
		if p.Waiting() || p.InUse() > p.Limit() {
			t.Errorf("waiting: %v, %d bytes out", p.Waiting(), p.InUse())
		}
	})
}

func TestClasses(t *testing.T) {
	for n, want := range map[int64]int64{0: 4 << 10, 4 << 10: 4 << 10, 4<<10 + 1: 16 << 10, 1 << 40: honeyant.ChunkSize} {
		if got := buffers.ClassSize(buffers.FitClass(n)); got != want {
			t.Errorf("%d bytes fit into %d, want %d", n, got, want)
		}
	}
}

// A paced pool gives out what comes back in time: it begins with little, knows a fast way by the
// first bytes that are there, a slow one when bytes are late, and learns nothing from few bytes
// that were in time.
func TestPace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const mib = 1 << 20
		p := buffers.New(100 * mib)
		p.Pace(8 * time.Second)
		for _, step := range []struct {
			carried   int // within took
			out, want int64
			took      time.Duration
		}{
			{4 << 10, 4 << 10, 8 * mib, 50 * time.Microsecond},
			{4 * mib, 8 * mib, 100 * mib, 20 * time.Millisecond},
			{4 * mib, 10 * mib, 100 * mib, 8 * time.Second},
			{4 * mib, 100 * mib, 50 * mib, 16 * time.Second},
			{4 * mib, 50 * mib, 40 * mib, 10 * time.Second},
			{mib, mib, 4 * mib, 20 * time.Second},
			{4 * mib, 4 * mib, 16 * mib, 2 * time.Second},
		} {
			began := time.Now()
			time.Sleep(step.took)
			p.Carried(step.carried, began)
			if p.Returned(step.out, step.took); p.Limit() != step.want {
				t.Fatalf("%d bytes after %v: %d, want %d", step.out, step.took, p.Limit(), step.want)
			}
		}
		reserve(t, p)
	})
}

// reserve empties a pool of which 16 MiB may be handed out, but for what is there for those who
// need little.
func reserve(t *testing.T, p *buffers.Pool) {
	for b := p.Try(buffers.TopClass); b != nil; b = p.Try(buffers.TopClass) {
	}
	if p.InUse() != 16<<20 {
		t.Errorf("%d bytes are out", p.InUse())
	}
	small := p.Try(0)
	if small == nil || p.Try(buffers.FitClass(1<<20)) != nil {
		t.Error("who needs little waits for who needs much, or has no end")
	}
	for b := small; b != nil; b = p.Try(0) {
	}
	if more := p.InUse() - 16<<20; more != 512<<10 {
		t.Errorf("%d bytes more are out", more)
	}
	p.Put(small)
	if p.Try(0) == nil || p.Try(0) != nil {
		t.Error("what came back of the reserve is not there")
	}
}

// Bytes go side by side, and what sets out last may be there first. Only what went meanwhile
// counts.
func TestPaceOfMany(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const mib = 1 << 20
		p := buffers.New(1 << 30)
		p.Pace(8 * time.Second)
		began := time.Now()
		for _, step := range []struct {
			at, since time.Duration // since the beginning
			bytes     int
			want      int64
		}{
			{6 * time.Second, 5 * time.Second, mib, 8 * mib},
			{8 * time.Second, 0, 7 * mib, 8 * mib},
			{8 * time.Second, 0, 8 * mib, 16 * mib},
			{8*time.Second + time.Millisecond, 8 * time.Second, 5000, 16 * mib},
			{10 * time.Second, 6 * time.Second, 4 * mib, 16 * mib},
			{12 * time.Second, 4 * time.Second, 8 * mib, 8*mib + 4*mib + mib + 4*mib + 7*mib/2 + 5000},
		} {
			time.Sleep(time.Until(began.Add(step.at)))
			if p.Carried(step.bytes, began.Add(step.since)); p.Limit() != step.want {
				t.Errorf("%d bytes may be out %v after the beginning, not %d", p.Limit(), step.at, step.want)
			}
		}
	})
}

// Large buffers that were kept make room for small ones, also for those of the reserve.
func TestSmallBuffersAreReusedAfterLargeOnes(t *testing.T) {
	p := buffers.New(buffers.MinPool)
	var large []*buffers.Buffer
	for b := p.Try(p.Top()); b != nil; b = p.Try(p.Top()) {
		large = append(large, b)
	}
	for _, b := range large {
		p.Put(b)
	}
	p.Pace(time.Second)
	small := p.Try(0)
	if p.Put(small); p.Try(0) != small {
		t.Error("the small buffer was dropped")
	}
}
