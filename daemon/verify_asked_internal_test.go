package daemon

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv/pebblekv"
	"github.com/honeyant/honeyant/internal/rpc"
)

// slowVerifier reads a file in each step for an hour, and then finds damage.
func slowVerifier(t *testing.T, step time.Duration, passes *int) *verifier {
	v := verifierOf(t, nil, honeyant.Corrupt)
	v.verifyState = func(pace pebblekv.Pace) error {
		*passes++
		for range time.Hour / step {
			time.Sleep(step)
			if err := pace(1 << 20); err != nil {
				return err
			}
		}
		return nil
	}
	return v
}

func TestAVerificationTakesAsLongAsItMakesProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		var passes [2]int
		slow, hung := slowVerifier(t, time.Minute, &passes[0]), slowVerifier(t, 30*time.Minute, &passes[1])
		shaky := func(ctx context.Context, from honeyant.NodeID, m rpc.Method, req []byte) ([]byte, error) {
			if time.Since(began)%(10*time.Minute) > 9*time.Minute+40*time.Second {
				return nil, honeyant.Unavailable
			}
			return slow.serve(ctx, from, m, req)
		}
		v := &verifier{known: always(colonyOf("v", "v")), control: calling{1: shaky, 2: hung.serve}}
		got := v.verifyCopies(t.Context())
		if len(got) != 2 || !strings.HasPrefix(got[0], "n1: Its metadata is damaged") || !strings.Contains(got[1], "it has read nothing for 5 min") {
			t.Errorf("got %q", got)
		}
		slow.asked.close()
		hung.asked.close()
		if passes != [2]int{1, 1} || len(hung.damage.failed) > 0 {
			t.Errorf("%v passes, or one that nobody waited for went on", passes)
		}
	})
}

func TestAnOlderLeaderGetsTheVerdictInOneCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		text, err := slowVerifier(t, time.Minute, new(int)).serve(t.Context(), 1, methodVerify, nil)
		if err != nil || !strings.HasPrefix(string(text), "Its metadata is damaged") {
			t.Errorf("got %q, %v", text, err)
		}
	})
}
