package users

import (
	"os"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api/accounts"
	"github.com/honeyant/honeyant/api/registry/registrytest"
)

func TestAUserOfOneSiteGetsNoOther(t *testing.T) {
	ctx, s, file := t.Context(), accounts.Store{Registry: registrytest.New()}, Open(t.TempDir()+"/users")
	ok := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	invite := func(name, dir string) {
		_, err := s.Invite(ctx, name, accounts.FrontEnds{S3: true, Dirs: []string{dir}})
		ok(err)
	}
	reaches := func(name, want string) {
		t.Helper()
		all, err := s.List(ctx)
		ok(err)
		ok(os.WriteFile(file.Path(), Format(all, "/c"), 0o600))
		folders, limited, err := file.Folders(name)
		ok(err)
		var got []string
		for _, f := range folders {
			got = append(got, f.Path)
		}
		if !limited {
			got = []string{"all"}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s reaches %q, want %s", name, got, want)
		}
	}
	ok(s.Registry.Put(ctx, "users/anna", []byte(`{"name":"anna"}`))) // of an older release
	ok(s.Registry.Put(ctx, "sites/a.org", []byte(`{"name":"a.org","dav":"/files"}`)))
	reaches("anna", "/")
	invite("guest", "/work")
	reaches("anna", "/c/files")
	reaches("guest", "/c/work")
	if !file.Since("anna").IsZero() || file.Since("guest").IsZero() {
		t.Errorf("users since %v and %v", file.Since("anna"), file.Since("guest"))
	}
	ok(s.Limit(ctx))
	reaches("anna", "/c/files")
	ok(s.SetFolder(ctx, accounts.Everybody, accounts.Folder{Path: "/files/{user}"}))
	reaches("guest", "/c/work")
	invite("guest", "/files")
	reaches("guest", "/c/files/guest /c/work")
}
