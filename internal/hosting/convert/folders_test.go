package convert

import (
	"testing"

	"github.com/honeyant/honeyant/internal/hosting"
)

func TestSitesAtTheDirectoryOfAnotherAreListed(t *testing.T) {
	c := bareColony(t)
	for key, value := range map[string]string{
		hosting.SiteKey("files.test"): `{"name":"files.test","dav":"/files"}`,
		hosting.SiteKey("pages.test"): `{"name":"pages.test","root":"/files/pages"}`,
		hosting.SiteKey("meant.test"): `{"name":"meant.test","root":"/files","expose":["others"]}`,
		hosting.SiteKey("made.test"):  `{"name":"made.test","root":"/made","expose":["symlinks"]}`,
		hosting.SiteKey("shop.test"):  `{"name":"shop.test","php":"/shop"}`,
		hosting.ServiceKey("/made"):   `{"path":"/made","command":["generate"]}`,
		hosting.ServiceKey("/shop"):   `{"path":"/shop","command":["work"]}`,
	} {
		if err := c.Registry().Put(t.Context(), key, []byte(value)); err != nil {
			t.Fatal(err)
		}
	}
	items, err := List(t.Context(), c, []Step{ownDirectories, linkedFolders})
	if err != nil || len(items) != 1 || items[0].Keep != "honeyant site add made.test --expose symlinks,others --replace" {
		t.Errorf("%+v, %v", items, err)
	}
}
