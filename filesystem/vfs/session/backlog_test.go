package session_test

import (
	"context"
	"errors"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant/filesystem/vfs/session"
	"github.com/honeyant/honeyant/internal/seedtest"
)

// Whatever comes and goes in whatever order, it is late exactly when its oldest item is.
func TestOldestDecides(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		seed := seedtest.One(t)
		rng := rand.New(rand.NewPCG(seed, 0))
		const limit = 2 * time.Second
		b := session.NewBacklog(limit)
		items, since := make([]session.BacklogItem, 50), make([]time.Time, 50)
		late := 0
		for range 5000 {
			time.Sleep(time.Duration(rng.IntN(100)) * time.Millisecond)
			i := rng.IntN(len(items))
			if since[i] = (time.Time{}); rng.IntN(20) == 0 {
				since[i] = time.Now().Add(-time.Duration(rng.IntN(1000)) * time.Millisecond)
			}
			if since[i].IsZero() {
				b.Done(&items[i])
			} else {
				b.Set(&items[i], since[i], 1)
			}
			want := false
			for _, s := range since {
				want = want || !s.IsZero() && time.Since(s) > limit
			}
			if got := b.Late(); got != want {
				t.Fatalf("late: %v", got)
			}
			if want {
				late++
			}
		}
		if late < 100 || late > 4900 {
			t.Errorf("late %d times of 5000", late)
		}
	})
}

// Who comes waits until nothing is late, or as much is done as comes in.
func TestWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := session.NewBacklog(2 * time.Second)
		began := time.Now()
		var items [4]session.BacklogItem
		for i := range items {
			b.Set(&items[i], began.Add(time.Duration(i)*time.Second), 100)
			time.AfterFunc(time.Duration(4+2*i)*time.Second, func() { b.Done(&items[i]) })
		}
		wait := func(n int64, until time.Duration) {
			t.Helper()
			if err := b.Wait(t.Context(), n, false); err != nil || time.Since(began) != until*time.Second {
				t.Errorf("%d bytes after %v, not %v s: %v", n, time.Since(began), int64(until), err)
			}
		}
		wait(1000, 0)
		time.Sleep(3 * time.Second)
		short, cancel := context.WithTimeout(t.Context(), time.Second/2)
		defer cancel()
		if err := b.Wait(short, 1, true); !errors.Is(err, context.DeadlineExceeded) {
			t.Error(err)
		}
		wait(60, 4)
		wait(60, 4)
		wait(180, 6) // 20 were too many
		wait(1, 10)
		wait(1000, 10)
	})
}

// Who writes little is let in while things get done, however late, up to a limit, and not when
// nothing moves any more.
func TestLittleIsLetIn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := session.NewBacklog(2 * time.Second)
		items := make([]session.BacklogItem, 3)
		for i := range items {
			b.Set(&items[i], time.Now(), 1<<20)
		}
		time.Sleep(3 * time.Second)
		taken := func(little bool) (n int) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
			defer cancel()
			for b.Wait(ctx, 32<<10, little) == nil {
				n++
			}
			return n
		}
		if n := taken(true); n != 0 {
			t.Errorf("%d were let in before anything was done", n)
		}
		b.Done(&items[0])
		if much, little := taken(false), taken(true); much != 32 || little != 16 {
			t.Errorf("%d were let in, then %d", much, little)
		}
		b.Done(&items[1])
		time.Sleep(11 * time.Second)
		if n := taken(true); n != 16 { // what the second has brought
			t.Errorf("%d were let in when nothing moved any more", n)
		}
	})
}
