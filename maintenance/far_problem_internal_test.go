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
