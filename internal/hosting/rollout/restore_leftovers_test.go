package rollout

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/internal/hosting"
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
		ended, err := r.store.Get(r.Context(), hosting.ProcedureKey("/apps/shop"))
		r.ok(err)
		if !strings.Contains(string(ended.Value), "has left a copy of the files in "+r.Mount+"/apps/"+replacedShop) {
			t.Errorf("no warning in %s", ended.Value)
		}
		_, err = os.Stat(r.Mount + "/apps/" + replacedShop + "/uploads")
		r.ok(err)
	})
}
