package deploy

import (
	"os"
	"strings"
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

// sqlite is the text of a file that has one page.
var sqlite = "DB:" + strings.Repeat("x", 512-len("SQLite format 3\x00"))

func newRigForCopies(t *testing.T) *rig {
	r := newRig(t)
	r.Level = feature.RunsInCopies
	return r
}

func TestSettingsThatCannotHoldTwiceAreRefused(t *testing.T) {
	r := newRigForCopies(t)
	with := func(edit func(*source.Request)) source.Request {
		request := inCopies(2)
		edit(&request)
		return request
	}
	r.refuses("serve=1", with(func(q *source.Request) { q.OpenPort = new(true) }), "Add --open-port=false")
	r.refuses("serve=1", with(func(q *source.Request) { q.Port, q.Command = 8000, []string{"gunicorn", "--bind=0.0.0.0:8000"} }), "names the port 8000")
	r.refuses("serve=1", with(func(q *source.Request) { q.Env = map[string]string{"DB": "sqlite:///data/a"} }), "variable DB names a SQLite")
	r.refuses("serve=1 state=1", with(func(q *source.Request) { q.Data = []string{"state"} }), "state is no directory")
	r.refuses("serve=1", with(func(q *source.Request) { q.Data = []string{"shop.db"} }), "shop.db is no directory")
	r.refuses("serve=1 data/a="+sqlite, inCopies(2), "these databases:\n  data/a\n")
	r.deploy("serve=1 data/a="+sqlite+" conf.d/a=1", with(func(q *source.Request) {
		q.Code, q.Data, q.Port, q.Command = []string{"data/a"}, []string{"conf.d"}, 8000, []string{"sh", "-c", "sh serve ${PORT:-8000}"}
	}))
	r.says("Only 1 of its 2 copies")
	if out := r.deploy("serve=1 data/a="+sqlite+" conf.d/a=1", source.Request{Data: []string{"uploads"}}); out.Repeated {
		t.Error("the copies were not restarted for a new data directory")
	}
}

func TestFilesThatCopiesWouldMissAreRefused(t *testing.T) {
	r := newRigForCopies(t)
	dir, files := r.Mount+"/apps/shop", "serve=1 settings=1"
	r.deploy(files, inCopies(0))
	r.write(dir, "media/2027/a.png=1 media/b.png=2 settings=2 __pycache__/a.pyc=1 log/a.log=1")
	r.refuses(files, inCopies(1), "data directories:\n  media/2027/a.png\n  media/b.png\n  settings\nNothing was changed. To share a directory, name it, as in --data media.")
	shared := inCopies(1)
	shared.Data, shared.Code = []string{"media"}, []string{"settings"}
	r.write(dir, "media/2027/index="+sqlite)
	r.refuses(files, shared, "these databases:\n  media/2027/index\n")
	r.ok(os.Remove(dir + "/media/2027/index"))

	for why, edit := range map[string]func(*spec.DataRecord){
		"--ignore /var/lib/shop": func(d *spec.DataRecord) { d.Local = []spec.DataItem{{Path: "/var/lib/shop"}} },
		"--abandon /srv/shop":    func(d *spec.DataRecord) { d.Moved = []string{"/srv/shop"} },
	} {
		_, err := spec.UpdateData(t.Context(), r.store, "/apps/shop", func(d *spec.DataRecord) error { edit(d); return nil })
		r.ok(err)
		r.refuses(files, shared, why)
		r.ok(r.store.Put(t.Context(), spec.DataKey("/apps/shop"), nil))
	}
	r.hasCopies(0)
	r.deploy(files, shared)
	r.says("can no longer write log/a.log")

	var warned string
	r.Changes.Warn = func(text string) { warned = text }
	r.write(dir, "media/later="+sqlite)
	if r.deploy("serve=2 settings=1", source.Request{}); !strings.Contains(warned, "a database, media/later") {
		t.Errorf("a database that the copies have made gives the warning %q", warned)
	}
}

func TestARollbackReturnsToCopiesOnlyIfTheyCanRun(t *testing.T) {
	r := newRigForCopies(t)
	r.deploy("serve=1", inCopies(0))
	r.deploy("serve=2", inCopies(2))
	r.deploy("serve=3", inCopies(3))
	for _, step := range []struct {
		to      int
		written string
		want    spec.CopyCount
	}{{2, "", 3}, {1, "", 0}, {2, "", 2}, {1, "", 0}, {2, "upload=1", 0}} {
		r.write(r.Mount+"/apps/shop", step.written)
		r.goesBack(RollbackTarget{To: step.to})
		r.hasCopies(step.want)
	}
	r.says("instead of its copies, because no copy would see")
}
