package deploy

import (
	"os"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/source"
)

// willBuild gives the next release the image that a machine would prepare for it.
func (r *rig) willBuild(number int, isStateless bool) {
	r.editData(func(data *spec.DataRecord) {
		key := string(rune('a' + number))
		data.NoteUse(spec.ImageUse{Number: number, Images: map[string]string{"web": key}}, map[string]spec.PinnedImage{key: {Sum: key, Stateless: isStateless}}, nil)
	})
}

func (r *rig) restartApp() error {
	a, err := r.Open(r.Context(), "shop")
	r.ok(err)
	defer a.Close()
	_, err = a.Restart(r.Context())
	return err
}

func TestALoneDockerfileHasOneCopyWhileItKeepsNoData(t *testing.T) {
	playUpgraded(t, func(r *rig) {
		number := 0
		deploys := func(isStateless bool, request source.Request, want spec.CopyCount) {
			t.Helper()
			number++
			r.willBuild(number, isStateless)
			r.deploy(loneImage+"version="+strings.Repeat("i", number), request)
			r.hasCopies(want)
		}
		deploys(true, withSite, 1)
		deploys(false, again, 0)
		deploys(true, again, 1)
		deploys(true, source.Request{Copies: new(spec.CopyCount(0))}, 0)
		deploys(true, again, 0)
		deploys(false, source.Request{Copies: new(spec.CopyCount(3))}, 3)
	})
}

func TestNoCopyIsGivenInDoubt(t *testing.T) {
	for name, prepare := range map[string]func(*rig){
		"an image that nobody has seen": func(*rig) {},
		"the volume of an earlier image": func(r *rig) {
			r.willBuild(2, true)
			r.ok(os.MkdirAll(r.Mount+"/apps/shop/.service/volumes/web@%2Fdata", 0o700))
		},
		"files that a person has not given up": func(r *rig) {
			r.willBuild(2, true)
			r.editData(func(data *spec.DataRecord) { data.SetDisposable(false) })
		},
	} {
		playUpgraded(t, func(r *rig) {
			r.deploy(loneImage+"version=1", withSite)
			prepare(r)
			if named := r.deploy(loneImage+"version=2", again).Release.Named(); named.InCopies() {
				t.Errorf("with %s it is %+v", name, named)
			}
		})
	}
}

func TestACopyWithADatabaseIsReplacedOnlyToMoveThat(t *testing.T) {
	playUpgraded(t, func(r *rig) {
		r.willBuild(1, true)
		r.deploy(loneImage+"version=1", withSite)
		r.ok(r.restartApp())
		r.hasCopies(1)
		r.editData(func(data *spec.DataRecord) { data.Add(spec.DataItem{Container: "web", Path: "/db"}) })
		r.refuses(loneImage+"version=2", again, "--ignore web:/db")
		if err := r.restartApp(); err == nil || !strings.Contains(err.Error(), "--move-in") {
			t.Errorf("a restart: %v", err)
		}
		r.editData(func(data *spec.DataRecord) { data.Move = true })
		r.willBuild(2, true)
		r.ok(r.restartApp())
		r.hasCopies(0)
	})
}

func TestARestartOnTheWayReplacesNoCopyWithData(t *testing.T) {
	playUpgraded(t, func(r *rig) {
		r.willBuild(1, true)
		r.deploy(loneImage+"version=1", withSite)
		changeCallers := func() error {
			a, err := r.Open(r.Context(), "shop")
			r.ok(err)
			defer a.Close()
			_, err = RestartWithCallers(r.Context(), a, nil)
			return err
		}
		r.ok(changeCallers())
		r.editData(func(data *spec.DataRecord) { data.SetDisposable(false) })
		if err := changeCallers(); err == nil || !strings.Contains(err.Error(), "honeyant app restart shop") {
			t.Errorf("with files that must stay: %v", err)
		}
		r.editData(func(data *spec.DataRecord) { data.Add(spec.DataItem{Container: "web", Path: "/db"}) })
		if err := changeCallers(); err == nil || !strings.Contains(err.Error(), "--move-in") {
			t.Errorf("with a database: %v", err)
		}
		r.hasCopies(1)
	})
}

func TestAComposeProjectRefusesCopies(t *testing.T) {
	playUpgraded(t, func(r *rig) {
		r.refuses(webProject, source.Request{Sites: php.Sites, Copies: new(spec.OnEachMachine)}, "a Compose project cannot run in copies")
	})
}
