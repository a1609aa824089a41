package maintenance

import (
	"errors"
	"testing"
	"time"
)

func TestANewPolicyDoesNotMakeAFarCopyStuck(t *testing.T) {
	if text := farProblem(errUnsettled, time.Minute); text != "" {
		t.Errorf("after a minute: %s", text)
	}
	if farProblem(errUnsettled, settleTime) == "" || farProblem(errors.New("access denied"), 0) == "" {
		t.Error("a problem is not told")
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
