package credentials

import (
	"context"
	"fmt"
	"net/netip"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant/api/accounts"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/registry/registrytest"
	"github.com/honeyant/honeyant/drive/users"
)

// serve starts a gateway with one site, and returns its users.
func serve(t *testing.T, r registry.Client, dir string) *users.File {
	c := start(t, r, dir)
	_, err := c.Apply(t.Context(), []byte("{}"), "/srv/colony", []string{":8080"})
	must(t, err)
	return users.Open(c.UsersFile())
}

func getsIn(t *testing.T, f *users.File, name string) bool {
	synctest.Wait()
	ok, err := f.Check(t.Context(), netip.Addr{}, name, "secret")
	must(t, err)
	return ok
}

func TestARemovalCountsOnEveryGateway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, r := t.Context(), registrytest.New()
		store, off := accounts.Store{Registry: r}, t.TempDir()
		must(t, store.Add(ctx, "otto", "secret"))
		c := start(t, r, off)
		c.users.use(ctx, "/srv/colony")
		c.Close()
		a, b := serve(t, r, t.TempDir()), serve(t, r, t.TempDir())
		if !getsIn(t, a, "otto") || !getsIn(t, b, "otto") {
			t.Fatal("otto does not get in")
		}
		ended := make(chan struct{})
		users.Watch(b.Unchanged("otto"), func() { close(ended) })
		must(t, store.Remove(ctx, "otto"))
		<-ended
		if getsIn(t, a, "otto") || getsIn(t, b, "otto") || getsIn(t, serve(t, r, off), "otto") {
			t.Error("otto still gets in")
		}
	})
}

func TestUsersAreKnownWithoutTheColony(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, r, dir := t.Context(), registrytest.New(), t.TempDir()
		store, l := accounts.Store{Registry: r}, linkTo(r)
		must(t, store.Add(ctx, "otto", "secret"))
		c := start(t, r, dir)
		c.users.use(ctx, "/srv/colony")
		c.Close()
		l.cut.Store(true)
		f := serve(t, l.Client, dir)
		time.Sleep(time.Hour)
		if !getsIn(t, f, "otto") {
			t.Error("otto does not get in without the colony")
		}
		must(t, store.Remove(ctx, "otto"))
		l.cut.Store(false)
		time.Sleep(callDeadline + retryPause)
		if getsIn(t, f, "otto") {
			t.Error("otto gets in although the colony is back")
		}
	})
}

func TestADiskThatTakesNothingKeepsNoRemovedUser(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, r := t.Context(), registrytest.New()
		store := accounts.Store{Registry: r}
		must(t, store.Add(ctx, "otto", "secret"))
		f := serve(t, r, t.TempDir())
		must(t, os.Mkdir(f.Path()+".new", 0o700), store.Add(ctx, "anna", "secret"))
		if !getsIn(t, f, "otto") {
			t.Error("a new user has shut out the others")
		}
		must(t, store.Remove(ctx, "otto"))
		time.Sleep(2 * retryPause)
		if getsIn(t, f, "otto") {
			t.Error("otto still gets in")
		}
		must(t, os.Remove(f.Path()+".new"))
		time.Sleep(2 * retryPause)
		if !getsIn(t, f, "anna") {
			t.Error("the file has not come back")
		}
	})
}

// Without the file, an anonymous drive would also serve everybody's private folders.
func TestNoDoorOpensBeforeItsUsersAreKnown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, r := t.Context(), registrytest.New()
		store, l := accounts.Store{Registry: r}, linkTo(r)
		must(t, store.Add(ctx, "otto", "secret"), store.SetFolder(ctx, "otto", accounts.Folder{Path: "/files/otto"}))
		l.cut.Store(true)
		c := start(t, l.Client, t.TempDir())
		apply := func(usersFile string) error {
			_, err := c.Apply(ctx, fmt.Appendf(nil, `{"users":%q}`, usersFile), "/srv/colony", []string{":8080"})
			return err
		}
		must(t, apply("of a site without logins"))
		if apply(c.UsersFile()) == nil {
			t.Error("a drive is loaded before the colony has answered")
		}
		l.cut.Store(false)
		time.Sleep(callDeadline + 2*retryPause)
		must(t, apply(c.UsersFile()))
		if _, limited, err := users.Open(c.UsersFile()).Folders(""); !limited || err != nil {
			t.Errorf("visitors without a login are not limited: %v", err)
		}
		must(t, os.Mkdir(c.UsersFile()+".new", 0o700), store.Remove(ctx, "otto"))
		time.Sleep(2 * retryPause)
		if apply(c.UsersFile()) == nil {
			t.Error("a drive is loaded although the disk takes no users")
		}
	})
}

func TestTheFirstDriveWaitsForASlowColony(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := registrytest.New()
		c := start(t, registry.Client{Call: func(ctx context.Context, method string, params, result any) error {
			if method == "registry.list" {
				time.Sleep(2 * copyDeadline)
			}
			return r.Call(ctx, method, params, result)
		}}, t.TempDir())
		_, err := c.Apply(t.Context(), fmt.Appendf(nil, `{"users":%q}`, c.UsersFile()), "/srv/colony", []string{":8080"})
		must(t, err)
	})
}
