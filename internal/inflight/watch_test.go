package inflight_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant/internal/inflight"
	"github.com/honeyant/honeyant/internal/logcode"
)

func begin(l *inflight.Ledger, change func(*inflight.Limits)) (*inflight.Req, context.Context) {
	limits := inflight.Defaults()
	if change != nil {
		change(&limits)
	}
	return l.Begin(context.Background(), inflight.About{Message: inflight.Message{Method: "GET", Host: "example.org", Path: "/a"}, Client: "192.0.2.1:1", Limits: limits})
}

// endedBy fails unless the limit has ended the context.
func endedBy(t *testing.T, ctx context.Context, limit inflight.Name) {
	t.Helper()
	synctest.Wait()
	if why := inflight.EndingOf(context.Cause(ctx)); why == nil || why.Name != limit || why.Code != inflight.Describe(limit).Code {
		t.Fatalf("ended with %v, want %s", context.Cause(ctx), limit)
	}
}

// Every phase that waits has a limit which fires at its time, is counted under its name,
// carries its code, and says so (L1).
func TestEveryPhaseHasALimitThatFires(t *testing.T) {
	for _, phase := range inflight.Phases() {
		switch phase {
		case inflight.Handling, inflight.Active, inflight.Ended:
			continue
		}
		t.Run(string(phase), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := inflight.New(0)
				var seen []*inflight.Ending
				l.Observe(inflight.Observer{Fired: func(_ inflight.Entry, why *inflight.Ending) { seen = append(seen, why) }})
				req, ctx := begin(l, nil)
				g := req.Gate(phase, nil)
				// Enough bytes first, so that the idle limit and not the least rate fires.
				g.Enter()
				g.Leave(1 << 20)
				begun := time.Now()
				g.Enter()
				<-ctx.Done()
				synctest.Wait()
				if len(seen) != 1 {
					t.Fatalf("fired %d times, want once", len(seen))
				}
				why := seen[0]
				info := inflight.Describe(why.Name)
				if took := time.Since(begun); took != why.Limit || took != inflight.Defaults().Get(why.Name) {
					t.Errorf("%s fired after %s, its limit is %s", why.Name, took, why.Limit)
				}
				if why.Code != info.Code || why.Code == "" {
					t.Errorf("%s has code %q, want %q", why.Name, why.Code, info.Code)
				}
				if e, ok := logcode.Find(string(why.Code)); !ok {
					t.Errorf("code %s is not explained: %+v", why.Code, e)
				}
				if !strings.Contains(why.Text, phase.Words()) || !strings.Contains(why.Text, string(why.Name)) {
					t.Errorf("text %q does not say phase and limit", why.Text)
				}
				if l.Counts().Fired[why.Name] != 1 {
					t.Errorf("%s was not counted: %v", why.Name, l.Counts().Fired)
				}
				if cause := context.Cause(ctx); inflight.EndingOf(cause) != why {
					t.Errorf("the context ended with %v", cause)
				}
				req.End(inflight.Outcome{})
			})
		})
	}
}

func TestProgressPostponesTheIdleLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := inflight.New(0)
		req, ctx := begin(l, nil)
		g := req.Gate(inflight.OriginRead, nil)
		for range 10 {
			g.Enter()
			time.Sleep(59 * time.Second)
			g.Leave(100_000)
		}
		if ctx.Err() != nil {
			t.Fatalf("ended although it made progress: %v", context.Cause(ctx))
		}
		g.Enter()
		time.Sleep(61 * time.Second)
		endedBy(t, ctx, inflight.LimitOriginBodyIdle)
		req.End(inflight.Outcome{})
	})
}

// A drip of one byte a second is never idle, but too slow after 30 s of waiting.
func TestDripIsEndedByTheLeastRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := inflight.New(0)
		req, ctx := begin(l, nil)
		g := req.Gate(inflight.OriginRead, nil)
		begun := time.Now()
		for ctx.Err() == nil {
			g.Enter()
			time.Sleep(time.Second)
			g.Leave(1)
			synctest.Wait()
		}
		if took := time.Since(begun); took < 30*time.Second || took > 32*time.Second {
			t.Errorf("ended after %s, want 30 s", took)
		}
		endedBy(t, ctx, inflight.LimitOriginBodyRate)
		req.End(inflight.Outcome{})
	})
}

// A feed without a length that says something every ten seconds is alive.
func TestOpenTransfersHaveNoLeastRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := inflight.New(0)
		req, ctx := begin(l, nil)
		g := req.Gate(inflight.OriginRead, nil)
		g.Open()
		req.SetRoute("feed", inflight.Defaults())
		for range 100 {
			g.Enter()
			time.Sleep(10 * time.Second)
			g.Leave(1)
		}
		if ctx.Err() != nil {
			t.Fatalf("ended: %v", context.Cause(ctx))
		}
		g.Enter()
		time.Sleep(time.Minute)
		endedBy(t, ctx, inflight.LimitOriginBodyIdle)
		req.End(inflight.Outcome{})
	})
}

// The list names the limit that will end the request, at the time when it does.
func TestTheListedLimitIsTheOneThatEnds(t *testing.T) {
	for _, every := range []time.Duration{time.Second, 7 * time.Second, time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			l := inflight.New(0)
			req, ctx := begin(l, nil)
			g := req.Gate(inflight.OriginRead, nil)
			go func() {
				for ctx.Err() == nil {
					g.Enter()
					select {
					case <-time.After(every):
						g.Leave(1)
					case <-ctx.Done():
					}
				}
			}()
			time.Sleep(28 * time.Second)
			e, err := l.Get(req.ID())
			if err != nil || e.Deadline == nil {
				t.Fatalf("%+v, %v", e, err)
			}
			<-ctx.Done()
			why := inflight.EndingOf(context.Cause(ctx))
			if late := time.Since(e.Deadline.At); e.Deadline.Name != string(why.Name) || late < 0 || late > every {
				t.Errorf("a byte every %s: %s should end it at %s; %s did %s later", every, e.Deadline.Name, e.Deadline.At, why.Name, late)
			}
			synctest.Wait()
			req.End(inflight.Outcome{})
		})
	}
}

// Time counts against the side that is waited for (L2): the client takes a minute for each
// piece, the origin is quick, so the origin's rate is never found too small.
func TestSlowClientIsNotTheOriginsFault(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := inflight.New(0)
		req, ctx := begin(l, nil)
		read, send := req.Gate(inflight.OriginRead, nil), req.Gate(inflight.ClientSend, nil)
		for range 30 {
			read.Enter()
			time.Sleep(100 * time.Millisecond)
			read.Leave(20_000)
			send.Enter()
			time.Sleep(50 * time.Second)
			send.Leave(20_000)
		}
		if ctx.Err() != nil {
			t.Fatalf("ended: %v", context.Cause(ctx))
		}
		req.End(inflight.Outcome{})
	})
}

func TestStreamsHaveOnlyTheTunnelLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := inflight.New(0)
		req, ctx := begin(l, nil)
		g := req.Gate(inflight.OriginRead, nil)
		g.Stream(inflight.Defaults())
		for range 5 {
			g.Enter()
			time.Sleep(50 * time.Minute)
			g.Leave(10)
		}
		if ctx.Err() != nil {
			t.Fatalf("ended: %v", context.Cause(ctx))
		}
		g.Enter()
		time.Sleep(time.Hour)
		endedBy(t, ctx, inflight.LimitTunnelIdle)
		req.End(inflight.Outcome{})
	})
}

func TestTotalIsOffUnlessSet(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := inflight.New(0)
		req, ctx := begin(l, nil)
		time.Sleep(24 * time.Hour)
		if ctx.Err() != nil {
			t.Fatalf("ended: %v", context.Cause(ctx))
		}
		req.End(inflight.Outcome{})

		req, ctx = begin(l, func(l *inflight.Limits) { l.Total = time.Minute })
		time.Sleep(30 * time.Second)
		// A route with a longer total: it counts from the request's start.
		longer := inflight.Defaults()
		longer.Total = 2 * time.Minute
		req.SetRoute("slow", longer)
		time.Sleep(60 * time.Second)
		if ctx.Err() != nil {
			t.Fatalf("ended: %v", context.Cause(ctx))
		}
		time.Sleep(31 * time.Second)
		endedBy(t, ctx, inflight.LimitTotal)
		req.End(inflight.Outcome{})
	})
}

func TestListShowsPhaseAgeAndDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := inflight.New(41)
		req, _ := begin(l, nil)
		if req.ID() != 42 {
			t.Errorf("the first ID is %s, want 42", req.ID())
		}
		req.SetOrigin("127.0.0.1:9000")
		g := req.Gate(inflight.OriginRead, nil)
		g.Enter()
		time.Sleep(time.Second)
		g.Leave(1 << 20)
		g.Enter()
		time.Sleep(42 * time.Second)
		list := l.List(inflight.Filter{Phase: inflight.OriginRead, Idle: 40 * time.Second})
		if len(list) != 1 {
			t.Fatalf("%d entries", len(list))
		}
		e := list[0]
		if e.AgeSeconds != 43 || e.IdleSeconds != 42 || e.Origin != "127.0.0.1:9000" {
			t.Errorf("age %v idle %v origin %q", e.AgeSeconds, e.IdleSeconds, e.Origin)
		}
		if e.Deadline == nil || e.Deadline.Name != "origin_body_idle" || e.Deadline.LimitSeconds != 60 || e.Deadline.LeftSeconds != 18 {
			t.Errorf("deadline %+v", e.Deadline)
		}
		if l.List(inflight.Filter{Idle: 43 * time.Second}) == nil || len(l.List(inflight.Filter{Idle: 43 * time.Second})) != 0 {
			t.Error("the filter let through what was not idle so long")
		}
		req.End(inflight.Outcome{Status: 200, Text: "done"})
		if n := len(l.List(inflight.Filter{})); n != 0 {
			t.Errorf("%d entries are left", n)
		}
		if e, err := l.Get(42); err != nil || e.Phase != inflight.Ended || e.Done.Status != 200 {
			t.Errorf("recent: %+v, %v", e, err)
		}
	})
}

func TestKillEndsARequestOnceAndBreaksItsWaits(t *testing.T) {
	l := inflight.New(0)
	req, ctx := begin(l, nil)
	broken := 0
	req.OnKill(func() { broken++ })
	if _, err := l.Kill(req.ID(), "test"); err != nil {
		t.Fatal(err)
	}
	l.Kill(req.ID(), "again")
	if broken != 1 {
		t.Errorf("broken %d times", broken)
	}
	if why := inflight.EndingOf(context.Cause(ctx)); why == nil || why.Code != logcode.ClientKilled || why.By != "operator" || !strings.Contains(why.Text, "test") {
		t.Errorf("cause %v", context.Cause(ctx))
	}
	req.End(inflight.Outcome{Code: string(logcode.ClientKilled)})
	if _, err := l.Kill(req.ID(), ""); !errors.Is(err, inflight.ErrGone) {
		t.Errorf("killing what has ended: %v", err)
	}
	if n := l.Counts().Ended[string(logcode.ClientKilled)]; n != 1 {
		t.Errorf("counted %d times", n)
	}
}

func TestLimitsByName(t *testing.T) {
	var l inflight.Limits
	for _, i := range inflight.LimitTable() {
		if strings.HasSuffix(string(i.Name), "_rate") {
			if l.Set(i.Name, time.Second) {
				t.Errorf("%s was set, but has no value of its own", i.Name)
			}
			continue
		}
		if !l.Set(i.Name, time.Minute) || l.Get(i.Name) != time.Minute {
			t.Errorf("%s was not set", i.Name)
		}
	}
	if l.Set("nonsense", time.Second) {
		t.Error("nonsense was set")
	}
	l.Set(inflight.LimitTotal, -5)
	if l = l.Or(inflight.Defaults()); l.Total != inflight.Never || l.MinRate != 256 || l.OriginConnect != time.Minute {
		t.Errorf("%+v", l)
	}
	l.Close = 5
	if err := l.Validate(); err == nil || !strings.Contains(err.Error(), "unit") {
		t.Errorf("a limit of 5ns was taken: %v", err)
	}
}
