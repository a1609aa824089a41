package access

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/drive/users"
)

func mark(t *testing.T, dir string, use spec.Use) {
	t.Helper()
	err := spec.Claim{Dir: dir, Use: use}.Mark()
	if errors.Is(err, unix.ENOTSUP) {
		t.Skip("the temporary directory has no extended attributes")
	}
	must(t, err)
}

func visit(ctx context.Context, root, name string, others ...*users.File) error {
	site := &Site{Context: ctx, Root: root, Visitor: Visitor{Others: others}}
	defer site.Close()
	_, err := fs.Stat(site, path.Join(root, name))
	return err
}

func TestAMarkedDirectoryStaysHiddenWithoutItsSite(t *testing.T) {
	for _, use := range []spec.Use{spec.ForDrive, spec.ForOpenDrive, spec.ForPHP, spec.ForServer} {
		top := tree(t, "a.html", "files/a.html", "files/pages/a.html", "way -> files/pages")
		time.Sleep(2 * ctimeGrain) // so that the first visit is cached
		must(t, visit(t.Context(), top, "files/a.html"))
		mark(t, top+"/files", use)
		hidden := func(names ...string) {
			for _, name := range names {
				if err := visit(t.Context(), top, name); !errors.Is(err, fs.ErrNotExist) {
					t.Errorf("%s of %s: %v", name, use, err)
				}
			}
		}
		hidden("files", "files/a.html", "files/pages/a.html", "way/a.html")
		must(t, os.Rename(top+"/files", top+"/old"))
		hidden("old/a.html")
		must(t, visit(t.Context(), top, "a.html"))
		must(t, visit(t.Context(), top+"/old/pages", "a.html"))
		must(t, visit(WithExpose(t.Context(), Expose{Others: true}), top, "old/a.html"))
		_, err := view(t, top, Visitor{}, Expose{}).ReadFile("old/a.html") // a drive above it
		must(t, err)
	}
}

func TestWhatAMarkLeavesPublic(t *testing.T) {
	top := tree(t, "files/a.html", "files/pages/a.html", "open/a.html", "blog/a.html")
	mark(t, top+"/files", spec.ForDrive)
	mark(t, top+"/open", spec.ForOpenDrive)
	mark(t, top+"/blog", spec.ForPHP)
	file := member(t, top, "anonymous reads:$/files/pages\n").Users
	must(t, visit(t.Context(), top, "files/pages/a.html", file))
	if err := visit(t.Context(), top, "files/a.html", file); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("beside the folder of anonymous: %v", err)
	}
	Announce(t.Context(), FrontEnd{Dir: top + "/open", Public: true})
	must(t, visit(t.Context(), top, "open/a.html"))
	must(t, visit(HidePHP(t.Context(), Application), top, "blog/a.html"))
}

func TestASiteAtTheDirectoryOfAnotherNeedsItsFlag(t *testing.T) {
	top := neighbours(t, spec.Claim{Dir: "/files"}, "was/f")
	mark(t, top+"/was", spec.ForDrive)
	for _, dir := range []string{"/files", "/was"} {
		if err := visit(t.Context(), top+dir, "."); !errors.Is(err, ErrNotOwn) || CheckPages(t.Context(), top+dir) == nil {
			t.Errorf("%s: %v", dir, err)
		}
		must(t, visit(WithExpose(t.Context(), Expose{Others: true}), top+dir, "."))
	}
	must(t, CheckDirectory(top+"/files"))
	top = neighbours(t, spec.Claim{Dir: "/gen", Use: spec.ForPHP})
	must(t, visit(t.Context(), top+"/gen", ".")) // its workers run there
}

func TestALinkLeavesOutPrivateFolders(t *testing.T) {
	top := tree(t, "f", "home/anna/f", "home/otto/f", "home/gone/f", "home/common/f", "books/f", "photos/f", "way -> books")
	anna := member(t, top, "anna writes:$\neverybody writes:$/home/{user}\neverybody writes:$/home/common\notto writes:$/books\notto reads:$/photos\n")
	for _, c := range []struct {
		maker         Visitor
		dir           string
		shown, hidden []string
	}{
		{Visitor{}, ".", []string{"f", "home/common/f"}, []string{"photos/f", "home/anna/f", "home/gone/f", "books/f", "way/f"}},
		{anna, ".", []string{"home/anna/f"}, []string{"home/otto/f", "books/f"}},
		{Visitor{}, "home/otto", []string{"f"}, nil},
	} {
		link, err := view(t, top, c.maker, Expose{}).Sub(c.dir)
		must(t, err)
		defer link.Close()
		KeepApart(link, anna.Users)
		for _, name := range c.shown {
			_, err := link.ReadFile(name)
			must(t, err)
		}
		for _, name := range c.hidden {
			if _, err := link.ReadFile(name); !errors.Is(err, fs.ErrNotExist) {
				t.Errorf("the link of %q has %s: %v", c.maker.Name, name, err)
			}
		}
	}
}

func TestAStaticSiteHidesItsServer(t *testing.T) {
	top := tree(t, "index.html", "page.js", "lib/db.js", "same.js -> server.js")
	time.Sleep(2 * ctimeGrain)
	must(t, visit(t.Context(), top, "lib/db.js"))
	must(t, os.WriteFile(top+"/server.js", []byte(`require("./lib/db")`), 0o644))
	for _, name := range []string{"server.js", "same.js", "lib/db.js"} {
		if err := visit(t.Context(), top, name); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%s: %v", name, err)
		}
	}
	must(t, visit(t.Context(), top, "page.js"))
	must(t, visit(Publish(t.Context(), []string{"lib/db.js"}), top, "lib/db.js"))
}
