package server

import (
	"errors"
	"io/fs"
	"os"
	"testing"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/drive/access"
)

func TestTheHomeOfASiteIsHiddenWhoeverOwnsItsPages(t *testing.T) {
	mount := t.TempDir()
	if err := errors.Join(os.MkdirAll(mount+"/shop/public", 0o700), os.WriteFile(mount+"/shop/orders", nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	setClaims(&siteList{Mount: mount, Entries: []registry.Entry{
		{Value: []byte(`{"name":"shop.org","php":"/shop/public","uid":70001,"home":"/shop"}`)},
		{Value: []byte(`{"name":"above.org","root":"/"}`)}}}, nil)
	defer setClaims(&siteList{}, nil)
	above := &access.Site{Context: access.Publish(t.Context(), []string{"."}), Root: mount}
	defer above.Close()
	if _, err := fs.ReadFile(above, mount+"/shop/orders"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the site above gets %v", err)
	}
}
