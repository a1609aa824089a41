package maintenance

import (
	"errors"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
)

func TestANewPolicyDoesNotMakeAFarCopyStuck(t *testing.T) {
	if text := farProblem(errUnsettled, time.Minute); text != "" {
		t.Errorf("after a minute: %s", text)
	}
	if farProblem(errUnsettled, settleTime) == "" || farProblem(errors.New("access denied"), 0) == "" {
		t.Error("a problem is not told")
	}
}

func TestAFarProblemIsOnePlainLine(t *testing.T) {
	refused := errors.New("dial tcp 192.0.2.1:7268: connect: connection refused")
	err := honeyant.E("replica.Read", honeyant.Unavailable, honeyant.NewChunkID(1, 2, 3).String(), errors.Join(refused, refused))
	if text := farProblem(err, 0); text != "a store that it needs cannot be reached: "+refused.Error() {
		t.Errorf("%q", text)
	}
}

// A place that comes back with nothing to copy gets no new recovery point.
func TestAnOldOutageDoesNotCountAgainstANewPolicy(t *testing.T) {
	outage := time.Now().Add(-time.Hour)
	r := farRound{retry: farRetry, failing: outage, pass: time.Now()}
	r.succeed()
	r.fail(time.Minute)
	if !r.failing.Equal(outage) {
		t.Error("a part of a pass has ended the failures")
	}
	r.succeed()
	began := time.Now()
	r.fail(time.Minute)
	if r.failing.Before(began) {
		t.Errorf("failing since %s", r.failing)
	}
}
