package spec_test

import (
	"encoding/json"
	"errors"
	"os"
	"testing"

	"github.com/honeyant/honeyant/api/accounts"
	"github.com/honeyant/honeyant/api/registry/registrytest"
	"github.com/honeyant/honeyant/api/spec"
)

func TestWhichSitePublishesAFolderOfADrive(t *testing.T) {
	mount, others := t.TempDir(), []string{spec.ExposeOthers}
	if err := errors.Join(os.MkdirAll(mount+"/files/pages", 0o755), os.Symlink("files/pages", mount+"/www")); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		site      spec.Site
		folder    string
		publishes bool
	}{
		{spec.Site{Root: "/files/pages"}, "/files/pages/in", true},
		{spec.Site{Root: "/files/pages"}, "/files/in", false},
		{spec.Site{Root: "/www"}, "/files/pages", true},
		{spec.Site{Root: "/"}, "/files/in", false},
		{spec.Site{Root: "/", Expose: others}, "/files/in", true},
		{spec.Site{Root: "/files", Expose: others}, "/files/in", true},
		{spec.Site{Root: "/files", Expose: others}, "/files/home/anna/in", false},
		{spec.Site{Root: "/files/home/anna"}, "/files/home/anna/in", true},
	} {
		colony := registrytest.New()
		c.site.Name = "www.test"
		for _, s := range []spec.Site{c.site, {Name: "files.test", Dav: "/files"}} {
			text, _ := json.Marshal(s)
			if err := colony.Put(t.Context(), s.Key(), text); err != nil {
				t.Fatal(err)
			}
		}
		if err := (accounts.Store{Registry: colony}).SetFolder(t.Context(), accounts.Everybody, accounts.Folder{Path: "/files/home/{user}"}); err != nil {
			t.Fatal(err)
		}
		if name, err := spec.Publisher(t.Context(), colony, mount, c.folder); err != nil || (name != "") != c.publishes {
			t.Errorf("%s and %s: %q, %v", c.site.Flags(), c.folder, name, err)
		}
	}
}
