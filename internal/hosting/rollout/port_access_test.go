package rollout

import (
	"testing"

	"github.com/honeyant/honeyant/internal/hosting"
	"github.com/honeyant/honeyant/internal/hosting/source"
	"github.com/honeyant/honeyant/internal/util/feature"
)

var served = source.Request{Sites: php.Sites, Command: []string{"node"}}

func (r *rig) hasAccess(want hosting.PortAccess) {
	r.Helper()
	if got := r.live().Service.PortAccess; got != want {
		r.Errorf("the port is %q, want %q", got, want)
	}
}

func TestANewPortIsClosedUntilAPersonOpensIt(t *testing.T) {
	play(t, func(r *rig) {
		r.Level = feature.ClosedPorts
		r.refuses("index.php=1", source.Request{Sites: php.Sites, PHP: true, OpenPort: new(true)}, "--open-port is for")
		r.deploy("api=1", served)
		r.hasAccess(hosting.PortClosed)
		r.deploy("api=2", source.Request{OpenPort: new(true)})
		r.deploy("api=3", again)
		r.hasAccess(hosting.PortOpened)
		r.deploy("api=3", source.Request{OpenPort: new(false)})
		_, err := r.rollback(Way{To: 2})
		r.ok(err)
		r.hasAccess(hosting.PortClosed)
	})
}

func TestAReleasedPortStaysOpenUntilAPersonClosesIt(t *testing.T) {
	play(t, func(r *rig) {
		r.Level = feature.ClosedPorts - 1
		r.deploy("api=1", served)
		r.refuses("api=1", source.Request{OpenPort: new(false)}, "format level")
		r.Level = feature.ClosedPorts
		r.deploy("api=2", again)
		r.hasAccess("")
		a, err := r.Open(r.Context(), "shop")
		r.ok(err)
		defer a.Close()
		r.ok(ClosePort(r.Context(), a))
		r.hasAccess(hosting.PortClosed)
		r.runs(3, "api=2")
	})
}

func TestTheColonyChoosesAFreePortOnce(t *testing.T) {
	play(t, func(r *rig) {
		first := r.deploy("api=1", served).Release.Spec.Port
		if second := r.deploy("api=2", served).Release.Spec.Port; first < firstFreePort || second != first {
			t.Errorf("the ports are %d and %d", first, second)
		}
		twin := &Application{Colony: &r.Colony, App: hosting.App{Name: "shop"}}
		if port, err := (ports{twin}).free(r.Context()); err != nil || port == first {
			t.Errorf("%d is chosen again: %v", port, err)
		}
	})
}
