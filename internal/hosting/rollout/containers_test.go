package rollout

import (
	"testing"

	"github.com/honeyant/honeyant/internal/hosting"
	"github.com/honeyant/honeyant/internal/util/feature"
)

func (r *rig) editData(edit func(*hosting.DataRecord)) *hosting.DataRecord {
	data, err := hosting.UpdateData(r.Context(), r.store, "/apps/shop", func(data *hosting.DataRecord) error {
		edit(data)
		return nil
	})
	r.ok(err)
	return data
}

func writeToLayer(data *hosting.DataRecord) {
	data.Add(hosting.DataItem{Container: "web", Path: "/app/logs"})
}

func TestANewProjectIsDisposable(t *testing.T) {
	playNew(t, func(r *rig) {
		r.project("version=1", again)
		if data := r.editData(writeToLayer); len(data.Local) > 0 {
			t.Errorf("it is bound to a machine: %+v", data)
		}
		r.project("version=2", again)
		r.runs(2, "version=2")
	})
}

func TestAnOlderProjectKeepsItsPromiseAndCanGoBack(t *testing.T) {
	play(t, func(r *rig) {
		r.Level = feature.Apps
		r.project("version=1", again)
		r.Level = feature.Containers
		r.project("version=2", again)
		r.editData(writeToLayer)
		r.refuses(project+"version=3", again, "--disposable")
		_, err := r.rollback(Way{})
		r.ok(err)
		r.says("/app/logs in the container web. A copy stays")
		r.runs(3, "version=1")
		r.editData(func(data *hosting.DataRecord) { data.SetDisposable(true) })
		r.project("version=4", again)
		r.runs(4, "version=4")
	})
}
