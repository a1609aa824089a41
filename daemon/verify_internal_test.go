package daemon

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv/pebblekv"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/meta/raft"
)

func verifierOf(t *testing.T, state, log error) *verifier {
	tr := trustOf(colonyOf("v", "v", "v"), raft.LogLoss{})
	return &verifier{log: discard, damage: tr.damage, trust: tr, home: newHome(t),
		verifyState: func(pebblekv.Pace) error { return state }, verifyLog: func(pebblekv.Pace) error { return log }}
}

func TestDamagedLeaderHandsOverAndHalts(t *testing.T) {
	v := verifierOf(t, nil, honeyant.Corrupt)
	var steps []string
	v.leads = always(true)
	v.transfer = func(context.Context) error { steps = append(steps, "transfer"); return nil }
	v.halt = func(err error) {
		if Repairable(err) {
			steps = append(steps, "halt")
		}
	}
	if err := v.verify(unpaced); !errors.Is(err, honeyant.Corrupt) || len(v.damage.failed) != 1 {
		t.Fatalf("the damage is not noted: %v", err)
	}
	if v.monitorDatabase(t.Context()); !slices.Equal(steps, []string{"transfer", "halt"}) {
		t.Errorf("got %v", steps)
	}
}

func TestOnlyCopyRunsOnWithDamage(t *testing.T) {
	v := verifierOf(t, honeyant.Corrupt, nil)
	v.damage.onlyCopy.Store(new("restore it"))
	touch(t, v.home.marker(damagedFile))
	if err := v.verify(unpaced); err == nil || len(v.damage.failed) != 0 {
		t.Errorf("it stops: %v", err)
	}
	v.verifyState = v.verifyLog
	if err := v.verify(unpaced); err != nil || v.trust.troubleText() != "" || exists(v.home.marker(damagedFile)) {
		t.Errorf("sound files still count as damaged: %v", err)
	}
}

func TestCopiesThatWereNotVerifiedAreNamed(t *testing.T) {
	v := &verifier{known: always(colonyOf("v", "v", "v", "l", "v", "vd", "")),
		control: calling{1: verifierOf(t, nil, nil).serve, 2: verifierOf(t, honeyant.Corrupt, nil).serve, 3: verifierOf(t, nil, nil).serve, 5: verifierOf(t, nil, nil).serve}}
	got := v.verifyCopies(t.Context())
	if len(got) != 2 || !strings.HasPrefix(got[0], "n2: Its metadata is damaged") || !strings.HasPrefix(got[1], "n4: its metadata was not verified") {
		t.Errorf("got %q", got)
	}
}

func TestVerifyAsksARestartedNodeAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		v := &verifier{known: always(colonyOf("v")), control: calling{1: func(context.Context, honeyant.NodeID, rpc.Method, []byte) ([]byte, error) {
			if time.Since(began) <= 500*time.Millisecond {
				return nil, honeyant.Unavailable
			}
			return nil, nil
		}}}
		if got := v.verifyCopies(t.Context()); len(got) > 0 {
			t.Error(got)
		}
	})
}
