package buffers_test

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/honeyant/honeyant/filesystem/handover"
	"github.com/honeyant/honeyant/filesystem/vfs/buffers"
)

// exhaust takes all that an account gets.
func exhaust(a *buffers.Account) (all []*buffers.Buffer) {
	for b := a.Try(buffers.TopClass); b != nil; b = a.Try(buffers.TopClass) {
		all = append(all, b)
	}
	return all
}

func TestParkedAccountsLeaveRoom(t *testing.T) {
	const limit = 8 << 20
	arena, err := buffers.NewArena(limit)
	if err != nil {
		t.Fatal(err)
	}
	defer arena.Close()
	p := buffers.New(limit)
	p.Share(arena)
	var all []*buffers.Buffer
	for n := range 8 {
		a := p.NewAccount()
		got := exhaust(a)
		if len(got) < 2 {
			t.Fatalf("account %d got %d buffers", n, len(got))
		}
		a.Park(true)
		all = append(all, got...)
		if a.Try(0) != nil {
			t.Fatalf("account %d overdraws while it is parked", n)
		}
	}
	if p.InUse() > 2*limit {
		t.Errorf("%d bytes are in use", p.InUse())
	}
	for _, b := range all {
		b.Begin(1, 0)
		b.Filled(1)
	}
	if left, err := handover.LoadBytes(arena.File()); err != nil || len(left.Runs) != len(all) {
		t.Errorf("not all buffers would outlive the process: %v", err)
	}
	for _, b := range all {
		p.Put(b)
	}
	if n := len(exhaust(p.NewAccount())); n != 2 || p.InUse() != limit {
		t.Errorf("afterwards %d buffers have %d bytes", n, p.InUse())
	}
}

func TestNobodyWaitsBehindAParkedAccount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := buffers.New(8 << 20)
		away, other := p.NewAccount(), p.NewAccount()
		for _, b := range exhaust(p.Common()) {
			away.Adopt(b)
		}
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		served := make(chan *buffers.Account, 2)
		for _, a := range []*buffers.Account{away, other} {
			go func() {
				if _, err := a.Get(ctx, 3, func() {}); err == nil {
					served <- a
				}
			}()
			synctest.Wait()
		}
		away.Park(true)
		synctest.Wait()
		if len(served) != 1 || <-served != other || other.Pressed(1) || !away.Pressed(1) {
			t.Error("only the parked account should wait")
		}
	})
}

func TestASlowAccountLeavesOthersAShare(t *testing.T) {
	const limit = 8 << 20
	p := buffers.New(limit)
	slow, other, class := p.NewAccount(), p.NewAccount(), buffers.FitClass(256<<10)
	for slow.Try(class) != nil {
	}
	if p.InUse() != limit {
		t.Fatalf("one account has %d bytes", p.InUse())
	}
	for other.Try(class) != nil {
	}
	if got := p.InUse() - limit; got != limit/4 {
		t.Errorf("the other has %d bytes", got)
	}
}
