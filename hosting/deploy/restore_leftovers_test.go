package deploy

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/filesystem/snapshot"
)

const replacedShop = "shop.before-restore-2027-01-05-115216-2"

func (r *rig) plantBesideShop(names ...string) {
	for _, name := range names {
		r.ok(os.MkdirAll(r.Mount+"/apps/"+name+"/uploads", 0o700))
	}
}

func TestAPurgeTakesWhatInterruptedRestoresHaveLeft(t *testing.T) {
	play(t, func(r *rig) {
		r.deploy("index.php=1", php)
		r.ok(r.store.Put(r.Context(), r.live().Sites[0].Key(), nil))
		left := []string{replacedShop, ".honeyant-restoring-shop"}
		others := []string{".honeyant-restoring-shop-2", "my-" + replacedShop, "shop.before-restore-2027-01-05", "shop@night"}
		r.plantBesideShop(slices.Concat(left, others)...)
		heard, err := r.Belongings(r.Context(), "shop")
		r.ok(err)
		for _, name := range left {
			if list := strings.Join(heard.Lines(""), "\n"); !strings.Contains(list, "/apps/"+name+",") {
				t.Errorf("the person does not hear of %s:\n%s", name, list)
			}
		}
		r.ok(r.purge(1000))
		stay, _ := filepath.Glob(r.Mount + "/apps/*shop*")
		for i := range stay {
			stay[i] = filepath.Base(stay[i])
		}
		if !slices.Equal(stay, others) {
			t.Errorf("%q stay, want %q", stay, others)
		}
	})
}

func TestARollbackNamesAndKeepsWhatADeadLeaderHasLeft(t *testing.T) {
	play(t, func(r *rig) {
		r.sendRestore()
		r.plantBesideShop(replacedShop)
		r.ok(r.resume(r.Context(), r.Call))
		ended, err := r.store.Get(r.Context(), spec.ProcedureKey("/apps/shop"))
		r.ok(err)
		if !strings.Contains(string(ended.Value), "has left a copy of the files in "+r.Mount+"/apps/"+replacedShop) {
			t.Errorf("no warning in %s", ended.Value)
		}
		_, err = os.Stat(r.Mount + "/apps/" + replacedShop + "/uploads")
		r.ok(err)
	})
}

func TestARepeatedRestoreNamesTheReplacedVersion(t *testing.T) {
	play(t, func(r *rig) {
		replaced := func(name string) {
			r.snapshots = append(r.snapshots, snapshot.Snapshot{Name: "db-before-restore-" + name, Path: "/db", Began: time.Now()})
			time.Sleep(time.Second)
		}
		replaced("0-of-last-week")
		const left = "/db.before-restore-2027-01-05-115216"
		r.ok(os.Mkdir(r.Mount+left, 0o700))
		tries := 0
		r.Changes.Warn = r.Say
		r.Changes.Call = func(ctx context.Context, method string, params, reply any) error {
			if method == "snapshot.restore" {
				tries++
				replaced(fmt.Sprint(tries))
			}
			if method == "snapshot.restored" && tries == 1 {
				return honeyant.NotExist // as a new leader answers
			}
			return r.answer(ctx, method, params, reply)
		}
		_, err := r.RestoreService(r.Context(), lastSnapshot, nil)
		r.ok(err)
		r.says("may be in " + r.Mount + left + " or in the snapshot db-before-restore-1 or in the snapshot db-before-restore-2. Compare")
	})
}
