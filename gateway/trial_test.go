package gateway_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant/gateway"
)

func TestWhatFailsMoreOftenIsOver(t *testing.T) {
	for _, c := range []struct {
		name                 string
		newErrors, oldErrors int // of a hundred
		every                time.Duration
		over                 bool
	}{
		{"good", 0, 0, time.Millisecond, false}, {"bad", 20, 0, time.Millisecond, true}, {"both bad", 20, 20, time.Millisecond, false},
		{"hardly worse", 4, 0, time.Millisecond, false}, {"an error now and then", 10, 0, 10 * time.Second, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			j, told := gateway.NewTrialJudge(), 0
			for i := range 1000 {
				j.Old(i%100 < c.oldErrors)
				if j.New(i*7%100 < c.newErrors) {
					told++
				}
				time.Sleep(c.every)
			}
			if j.Over() != c.over || told > 1 || (told == 1) != c.over {
				t.Errorf("%s: over %v, told %d times: %s", c.name, j.Over(), told, j)
			}
		})
	}
}
