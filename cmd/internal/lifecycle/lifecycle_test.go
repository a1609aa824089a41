package lifecycle

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestAFailedDaemonExitsThoughItsStopHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hang, began := make(chan error), time.Now()
		defer close(hang)
		err := bounded(func() error { return <-hang })()
		if took := time.Since(began); err == nil || took != faultStopLimit {
			t.Errorf("after %v: %v", took, err)
		}
	})
}
