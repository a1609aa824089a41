package links

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/accounts"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/registry/registrytest"
)

type rig struct {
	*testing.T
	Store
	users accounts.Store
	mount string
}

func newRig(t *testing.T) *rig {
	r := &rig{T: t, Store: Store{registrytest.New()}, mount: t.TempDir()}
	r.users = accounts.Store(r.Store)
	for _, name := range []string{"drive/anna/a", "drive/anna/\xff", "drive/otto/o", "drive/.honeyant/key", "driver/x"} {
		r.must(os.MkdirAll(path.Dir(r.at(name)), 0o755), os.WriteFile(r.at(name), nil, 0o644))
	}
	r.must(r.users.Add(t.Context(), "anna", "", "/"))
	return r
}

func (r *rig) at(name string) string { return path.Join(r.mount, name) }

func (r *rig) must(errs ...error) {
	r.Helper()
	if err := errors.Join(errs...); err != nil {
		r.Fatal(err)
	}
}

func (r *rig) try(name string, req Request) (Link, error) {
	f, err := os.Open(r.at(name))
	if err != nil {
		return Link{}, err
	}
	r.Cleanup(func() { f.Close() }) // so that the disk does not reuse its number
	req.Site, req.Drive, req.Mount, req.File = "https://example.org", "/drive", r.mount, f
	return r.Add(r.Context(), req)
}

func (r *rig) add(name string, req Request) Link {
	r.Helper()
	l, err := r.try(name, req)
	r.must(err)
	return l
}

func (r *rig) expect(l Link, want State) {
	r.Helper()
	got, err := r.States(r.Context(), r.mount, []Link{l})
	if err != nil || got[0] != want {
		r.Errorf("%s is %v, %v; want %s", l.Path, got, err, want)
	}
}

func (r *rig) entries() []registry.Entry {
	entries, err := r.Registry.List(r.Context(), registry.Links)
	r.must(err)
	return entries
}

func TestALinkIsStoredUnderAHashUntilItIsRevoked(t *testing.T) {
	r, ctx := newRig(t), t.Context()
	l := r.add("drive/anna/\xff", Request{User: "anna"})
	got, err := r.Confirm(ctx, l.ID())
	if err != nil || got != l || !IsToken(l.Token) || l.Expires.Sub(l.Created) != DefaultLife {
		t.Errorf("%+v, %v; want %+v", got, err, l)
	}
	if l.URL() != "https://example.org/.honeyant/link/"+l.Token+"/%FF" || strings.Contains(r.entries()[0].Key, l.Token) {
		t.Errorf("%s has the key %s", l.URL(), r.entries()[0].Key)
	}
	r.must(r.Remove(ctx, l.ID()))
	_, err = r.Get(ctx, l.ID())
	again := r.Remove(ctx, l.ID())
	if !errors.Is(err, honeyant.NotExist) || !errors.Is(again, honeyant.NotExist) {
		t.Error(err, again)
	}
}

func TestWhatCannotBeShared(t *testing.T) {
	r := newRig(t)
	r.must(r.users.SetFolder(t.Context(), accounts.Everybody, accounts.Folder{Path: "/drive/{user}", ReadOnly: true}))
	for _, c := range []struct {
		name string
		Request
		want honeyant.Kind
	}{
		{"drive/anna/a", Request{}, honeyant.Permission},
		{"drive/anna/a", Request{User: "nobody"}, honeyant.Permission},
		{"drive", Request{User: accounts.Everybody}, honeyant.Permission},
		{"drive/otto/o", Request{User: "anna"}, honeyant.Permission},
		{"drive/anna", Request{User: "anna", Collect: true}, honeyant.Permission},
		{"driver/x", Request{Operator: true}, honeyant.Invalid},
		{"drive/.honeyant/key", Request{Operator: true}, honeyant.Invalid},
		{"drive/anna/a", Request{Operator: true, Collect: true}, honeyant.Invalid},
		{"drive", Request{Operator: true, For: -1}, honeyant.Invalid},
		{"drive", Request{Operator: true, For: MaxLife + 1}, honeyant.Invalid},
		{"drive", Request{Operator: true, Size: 1}, honeyant.Invalid},
		{"drive", Request{Operator: true, Collect: true, Size: -1}, honeyant.Invalid},
		{"drive", Request{Operator: true, Collect: true, Files: MaxFiles + 1}, honeyant.Invalid},
		{"drive", Request{Operator: true, Password: strings.Repeat("x", 73)}, honeyant.Invalid},
		{"drive", Request{Operator: true, Password: "a\x00b"}, honeyant.Invalid},
	} {
		_, err := r.try(c.name, c.Request)
		if honeyant.KindOf(err) != c.want {
			t.Errorf("%+v: %v", c, err)
		}
	}
	if len(r.entries()) > 0 {
		t.Error("a refused link was stored")
	}
}

func TestStatesSayWhyALinkHasEnded(t *testing.T) {
	r, ctx := newRig(t), t.Context()
	l := r.add("drive/anna/a", Request{User: "anna"})
	r.expect(l, Working)
	r.must(os.Rename(r.at("drive/anna"), r.at("drive/moved")))
	r.expect(l, Gone)
	r.must(os.Symlink("moved", r.at("drive/anna")))
	r.expect(l, Replaced)
	r.must(os.Remove(r.at("drive/anna")), os.Rename(r.at("drive/moved"), r.at("drive/anna")))
	r.expect(l, Working)
	r.must(os.Remove(r.at("drive/anna/a")), os.WriteFile(r.at("drive/anna/a"), nil, 0o644))
	r.expect(l, Replaced)
	r.must(r.users.SetFolder(ctx, "anna", accounts.Folder{Path: "/drive/otto"}))
	r.expect(l, NoRight)
	r.must(r.users.Remove(ctx, "anna"), r.users.Add(ctx, "anna", "", "/"))
	r.expect(l, NoUser)
	_, err := r.Confirm(ctx, l.ID())
	if !errors.Is(err, honeyant.NotExist) {
		t.Errorf("the link has passed to a later anna: %v", err)
	}
}

func TestLinksThatAreOverAreSwept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, ctx := newRig(t), t.Context()
		r.add("drive", Request{Operator: true, For: time.Hour})
		r.add("drive", Request{User: "anna"})
		time.Sleep(time.Hour)
		listed, err := r.List(ctx)
		if err != nil || len(listed) != 1 || listed[0].User != "anna" {
			t.Errorf("%+v, %v", listed, err)
		}
		r.must(r.users.Remove(ctx, "anna"))
		r.add("drive", Request{Operator: true})
		if n := len(r.entries()); n != 1 {
			t.Errorf("%d entries are left", n)
		}
	})
}

func TestLimitsHoldForRequestsThatComeTogether(t *testing.T) {
	r := newRig(t)
	fill := func(l Link, n int) {
		for i := range n {
			l.Token = fmt.Sprint(l.User, i)
			r.must(r.put(t.Context(), l))
		}
	}
	fill(r.add("drive", Request{User: "anna"}), MaxPerUser-3)
	var all sync.WaitGroup
	for range 8 {
		all.Go(func() { r.try("drive", Request{User: "anna"}) })
	}
	all.Wait()
	if n := len(r.entries()); n != MaxPerUser {
		t.Errorf("anna has %d links", n)
	}
	fill(r.add("drive", Request{Operator: true}), MaxLinks-MaxPerUser-1)
	_, err := r.try("drive", Request{Operator: true})
	if !errors.Is(err, honeyant.Quota) {
		t.Errorf("beyond the colony's limit: %v", err)
	}
}

func TestALinkOfALaterVersionLetsNobodyInAndStays(t *testing.T) {
	r, ctx := newRig(t), t.Context()
	l := r.add("drive", Request{Operator: true})
	e := r.entries()[0]
	r.must(r.Registry.Put(ctx, e.Key, bytes.Replace(e.Value, []byte("{"), []byte(`{"only_from":"10.0.0.1",`), 1)))
	r.add("drive", Request{Operator: true})
	_, err := r.Get(ctx, l.ID())
	if !errors.Is(err, honeyant.NotExist) || len(r.entries()) != 2 {
		t.Errorf("%v, %d entries", err, len(r.entries()))
	}
}
