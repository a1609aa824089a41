package convert

import (
	"testing"

	"github.com/honeyant/honeyant/api/spec"
)

func TestSitesAtTheDirectoryOfAnotherAreListed(t *testing.T) {
	c := bareColony(t)
	for key, value := range map[string]string{
		spec.SiteKey("files.test"): `{"name":"files.test","dav":"/files"}`,
		spec.SiteKey("pages.test"): `{"name":"pages.test","root":"/files/pages"}`,
		spec.SiteKey("meant.test"): `{"name":"meant.test","root":"/files","expose":["others"]}`,
		spec.SiteKey("made.test"):  `{"name":"made.test","root":"/made","expose":["symlinks"]}`,
		spec.SiteKey("shop.test"):  `{"name":"shop.test","php":"/shop"}`,
		spec.ServiceKey("/made"):   `{"path":"/made","command":["generate"]}`,
		spec.ServiceKey("/shop"):   `{"path":"/shop","command":["work"]}`,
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
