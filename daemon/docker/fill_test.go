package docker

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api/volumes"
)

func TestAnEmptyVolumeIsReservedOnlyForACopy(t *testing.T) {
	var started atomic.Bool
	for name, end := range map[string]func(r *rig){
		"the copy ends":      func(r *rig) { r.ask("Unmount", use("a"), "") },
		"a container starts": func(*rig) { started.Store(true) },
		"no file comes":      func(r *rig) { r.empty.Store(true) },
		"nothing is heard":   func(*rig) { time.Sleep(fillLasts) },
	} {
		run(t, func(r *rig) {
			started.Store(false)
			r.d.kernel = func(context.Context) (k volumes.Kernel, _ error) {
				if started.Load() {
					k.Bound = map[string]volumes.Use{"data": container}
				}
				return k, nil
			}
			r.volume.Shared = true
			r.empty.Store(true)
			r.ask("Mount", use("a"), "")
			r.empty.Store(false)
			if time.Sleep(time.Minute); !r.reserved.Load() {
				r.t.Errorf("%s: a long copy has no reservation", name)
			}
			end(r)
			if time.Sleep(2 * fillPause); r.reserved.Load() {
				r.t.Errorf("%s, and the reservation stays", name)
			}
		})
	}
}
