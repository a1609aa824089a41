package daemon

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/internal/rpc/memnet"
)

func TestProgramIsServedUntilTheLongestOfferEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &program{log: discard, net: memnet.New().Node(1, "one:1"), address: always("one:1")}
		ended := make(chan struct{})
		p.start = func(serve func(context.Context)) { go func() { serve(t.Context()); ended <- struct{}{} }() }
		for want, offers := range map[time.Duration][]time.Duration{
			time.Minute: {0},
			time.Hour:   {2 * time.Minute, time.Hour, time.Minute},
			programTime: {10 * programTime},
		} {
			began := time.Now()
			for _, life := range offers {
				if _, err := p.offer(t.Context(), api.ProgramRequest{Seconds: life.Seconds()}); err != nil {
					t.Fatal(err)
				}
			}
			if <-ended; time.Since(began) != want {
				t.Errorf("offers of %v lasted %v", offers, time.Since(began))
			}
		}
	})
}
