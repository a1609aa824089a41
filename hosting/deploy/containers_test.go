package deploy

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/compose"
	"github.com/honeyant/honeyant/hosting/source"
)

func (r *rig) editData(edit func(*spec.DataRecord)) *spec.DataRecord {
	data, err := spec.UpdateData(r.Context(), r.store, "/apps/shop", func(data *spec.DataRecord) error {
		edit(data)
		return nil
	})
	r.ok(err)
	return data
}

func writeToLayer(data *spec.DataRecord) {
	data.Add(spec.DataItem{Container: "web", Path: "/app/logs"})
}

func TestANewProjectIsDisposableButForItsDatabases(t *testing.T) {
	play(t, func(r *rig) {
		r.project("version=1", again)
		r.project("version=2", again)
		data := r.editData(func(data *spec.DataRecord) { data.Add(spec.DataItem{Container: "web", Path: "/db"}) })
		if !data.Disposable() {
			t.Errorf("each log would bind it to a machine: %+v", data)
		}
		r.refuses(project+"version=3", again, "--ignore web:/db")
		r.says("/db in the container web")
		if _, err := r.rollback(RollbackTarget{}); err == nil || !strings.Contains(err.Error(), "--move-in") {
			t.Errorf("a rollback: %v", err)
		}
		r.runs(2, "version=2")
		r.editData(func(data *spec.DataRecord) { data.Drop(spec.DataMachine{}, "web:/db") })
		r.project("version=3", again)
		r.runs(3, "version=3")
	})
}

func TestAnOlderProjectKeepsItsPromiseAndCanGoBack(t *testing.T) {
	play(t, func(r *rig) {
		r.olderProject("version=1")
		r.project("version=2", again)
		r.editData(writeToLayer)
		r.refuses(project+"version=3", again, "--disposable")
		_, err := r.rollback(RollbackTarget{})
		r.ok(err)
		r.says("/app/logs in the container web", "A copy stays")
		r.runs(3, "version=1")
		r.editData(func(data *spec.DataRecord) { data.SetDisposable(true) })
		r.project("version=4", again)
		r.runs(4, "version=4")
	})
}

func TestComposeTellsThePortsOfAnIncludedFile(t *testing.T) {
	play(t, func(r *rig) {
		const files = `compose.yaml={"include":["db/db.yaml"],"services":{"web":{"ports":["81:80"]}}} db/db.yaml=included`
		request := source.Request{Name: "shop", Sites: php.Sites, DryRun: true}
		r.deploy(files, request)
		r.says("Ports under include or extends are not known")

		r.Print = func(_ compose.App, _ context.Context, dir string) ([]byte, error) {
			if text, err := os.ReadFile(dir + "/db/db.yaml"); string(text) != "included" {
				t.Errorf("Compose finds %q: %v", text, err)
			}
			return []byte(`services: {web: {ports: ["81:80"]}, db: {ports: [{published: "5432", target: 5432}]}}`), nil
		}
		_, err := request.Pack(r.Context(), r.source)
		r.ok(err)
		a, next, err := r.Begin(r.Context(), &request)
		r.ok(err)
		if got := fmt.Sprint(next.Spec.Port, a.Ports.Closed, a.Notices); got != "81 5432 []" {
			t.Error(got)
		}
	})
}
