package deploy

import (
	"testing"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/source"
	"github.com/honeyant/honeyant/internal/feature"
)

func inCopies(n spec.CopyCount) source.Request {
	return source.Request{Sites: []string{"shop.test"}, Command: []string{"sh", "serve"}, Copies: &n}
}

func (r *rig) hasCopies(want spec.CopyCount) {
	r.Helper()
	if live := r.live(); live.Service.Release.Copies != want || live.Sites[0].Release.Copies != want {
		r.Errorf("it runs %+v, want %s copies", live.Release, want)
	}
}

func TestCopiesAreRememberedAndTurnedOff(t *testing.T) {
	r := newRig(t)
	r.refuses("serve=1", inCopies(3), "--copies needs format level 9")
	r.Level = feature.RunsInCopies
	r.refuses("index.php=1", source.Request{Sites: php.Sites, PHP: true, Copies: new(spec.OnEachMachine)}, "PHP already runs on each machine")
	r.refuses("index.html=1", source.Request{Sites: php.Sites, Copies: new(spec.OnEachMachine)}, "already serves static files")
	r.deploy("serve=1", inCopies(3))
	r.deploy("serve=2", source.Request{})
	r.hasCopies(3)
	r.deploy("serve=2", inCopies(0))
	r.hasCopies(0)
}
