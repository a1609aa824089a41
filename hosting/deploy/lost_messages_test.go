package deploy

import (
	"context"
	"os"
	"slices"
	"testing"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/internal/flakytest"
)

func TestADeployIsWholeWhicheverMessageIsLost(t *testing.T) {
	flakytest.Each(t, func(t *testing.T, link *flakytest.Link) {
		play(t, func(r *rig) {
			r.deploy("index.php=1", php)
			r.Call = func(ctx context.Context, method string, params, result any) error {
				return link.Send(method, func() error { return r.answer(ctx, method, params, result) })
			}
			r.Changes = &controller.Client{Call: r.Call, Mount: r.Mount, Warn: func(string) {}}
			_, failure := r.try("index.php=2", again)
			text, err := os.ReadFile(r.Mount + "/apps/shop/index.php")
			r.ok(err)
			live := r.live().Release.Number
			isNew := string(text) == "2"
			if isNew != (live > 1) || failure == nil && !isNew {
				r.Errorf("release %d is live, with the file %q: %v", live, text, failure)
			}
			if isNew && !slices.Contains(r.events, "save "+spec.FilesSnapshot("shop", live)) {
				r.Errorf("release %d has no way back: %q", live, r.events)
			}
			r.Call, r.Changes.Call = r.answer, r.answer
			r.deploy("index.php=2", again)
			r.runs(r.live().Release.Number, "index.php=2")
		})
	})
}
