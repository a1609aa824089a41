package dnsrecords

import (
	"testing"
	"time"
)

func TestAGatewayRemembersWhetherDNSWouldMoveItsVisitors(t *testing.T) {
	for name, byHand := range map[string]bool{"all records are kept": false, "one is made by hand": true} {
		withWorld(t, name, func(w *world) {
			w.within(20*time.Second, "1 2 3")
			if byHand {
				w.with(func() { w.zone = append(w.zone, address(8)) })
			}
			time.Sleep(auditPace + time.Minute)
			w.with(func() { w.noColony = true })
			time.Sleep(time.Minute)
			if got := w.gateways[2].keeper.Steers(); got == byHand {
				w.Errorf("steers: %v", got)
			}
		})
	}
}
