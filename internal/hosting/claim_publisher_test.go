package hosting_test

import (
	"encoding/json"
	"errors"
	"os"
	"testing"

	"github.com/honeyant/honeyant/internal/hosting"
	"github.com/honeyant/honeyant/internal/records/accounts"
	"github.com/honeyant/honeyant/internal/records/registry/registrytest"
)

func TestWhichSitePublishesAFolderOfADrive(t *testing.T) {
	mount, others := t.TempDir(), []string{hosting.ExposeOthers}
	if err := errors.Join(os.MkdirAll(mount+"/files/pages", 0o755), os.Symlink("files/pages", mount+"/www")); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		site      hosting.Site
		folder    string
		publishes bool
	}{
		{hosting.Site{Root: "/files/pages"}, "/files/pages/in", true},
		{hosting.Site{Root: "/files/pages"}, "/files/in", false},
		{hosting.Site{Root: "/www"}, "/files/pages", true},
		{hosting.Site{Root: "/"}, "/files/in", false},
		{hosting.Site{Root: "/", Expose: others}, "/files/in", true},
		{hosting.Site{Root: "/files", Expose: others}, "/files/in", true},
		{hosting.Site{Root: "/files", Expose: others}, "/files/home/anna/in", false},
		{hosting.Site{Root: "/files/home/anna"}, "/files/home/anna/in", true},
	} {
		colony := registrytest.New()
		c.site.Name = "www.test"
		for _, s := range []hosting.Site{c.site, {Name: "files.test", Dav: "/files"}} {
			text, _ := json.Marshal(s)
			if err := colony.Put(t.Context(), s.Key(), text); err != nil {
				t.Fatal(err)
			}
		}
		if err := (accounts.Store{Registry: colony}).SetFolder(t.Context(), accounts.Everybody, accounts.Folder{Path: "/files/home/{user}"}); err != nil {
			t.Fatal(err)
		}
		if name, err := hosting.Publisher(t.Context(), colony, mount, c.folder); err != nil || (name != "") != c.publishes {
			t.Errorf("%s and %s: %q, %v", c.site.Flags(), c.folder, name, err)
		}
	}
}
