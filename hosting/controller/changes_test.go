package controller

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
)

var (
	static   = spec.Site{Name: "a.org", Root: "/www"}
	wildcard = spec.Site{Name: "*.org", Root: "/www"}
	follower = spec.Site{Name: "app.org", Follow: "/app:80"}
	blog     = spec.Site{Name: "blog.org", PHP: "/blog"}
)

func TestABadServiceIsTakenBackInTime(t *testing.T) {
	for _, bad := range []struct {
		command, why string
		after        time.Duration
	}{
		{"missing", "a and b cannot run it", Steady},
		{"exits", "keeps exiting", 0},
		{"blinks", "keeps exiting", 0},
		{"silent", "does not answer at 127.0.0.1:80 on a", ServiceTrial},
		{"errors", "app.org fails on a and b: it answers 502", ServiceTrial},
		{"silent-beside-a-busy-one", "does not answer", ServiceTrial},
		{"hangs-and-moves", "does not answer", ServiceTrial},
		{"silent-and-busy", "does not answer", ServiceTrial + slowPatience},
	} {
		play(t, func(c *colony) {
			c.works(app("good"))
			c.works(sites(follower))
			began := time.Now()
			c.ends(app(bad.command), spec.TakenBack, bad.why)
			if took := time.Since(began); took < bad.after || took > bad.after+20*time.Second {
				c.Errorf("%s: after %s", bad.command, took)
			}
			c.settles("good, app.org --follow /app:80")
		})
	}
}

func TestSlowIsNotDead(t *testing.T) {
	for _, command := range []string{"follows-a-slow-stop", "follows-exits", "pulls", "recovers", "stalls", "idles"} {
		play(t, func(c *colony) {
			c.works(app("good"))
			c.works(sites(follower))
			r := app(command)
			if command == "idles" {
				r.Trial = 11 * time.Minute
			}
			c.works(r)
			c.settles(command + ", app.org --follow /app:80")
		})
	}
}

func TestANewServiceStays(t *testing.T) {
	play(t, func(c *colony) {
		c.ends(app("missing"), spec.Failed, "cannot run it")
		c.works(service("/other", 81, "idles"))
		c.settles("missing, idles")
	})
}

func TestChangesInARowEndAtTheLastThatWorked(t *testing.T) {
	keep := app("silent")
	keep.Keep = true
	for _, row := range []struct {
		next Request
		want string
	}{
		{app("exits"), "good"}, {app("silent"), "good"}, {Request{Restart: []string{"/app"}}, "good"},
		{app("better"), "better"}, {app("dies-later"), "good"}, {keep, "silent"},
	} {
		play(t, func(c *colony) {
			c.works(app("good"))
			c.abandon(app("silent"))
			c.abandon(row.next)
			c.settles(row.want)
		})
	}
	play(t, func(c *colony) {
		c.works(app("good"))
		c.works(app("dies-later"))
		c.ends(app("exits"), spec.TakenBack, "")
		c.has("dies-later")
		c.settles("good")
		c.abandon(app("silent"))
		_ = c.store.Put(c.Context(), "services/app", nil)
		c.settles("")
	})
}

func TestARestartDoesNotHoldUpATrial(t *testing.T) {
	play(t, func(c *colony) {
		c.works(app("good"))
		c.works(app("new"))
		c.set("new: silent", true)
		c.abandon(Request{Restart: []string{"/app"}})
		time.Sleep(ServiceTrial + longestTick)
		c.has("good")
	})
}

func TestTheLeaderDiesAfterEachWrite(t *testing.T) {
	for want, change := range map[string]func(*colony){
		"better, app.org --follow /app:81": func(c *colony) { c.abandon(service("/app", 81, "better")) },
		"good, app.org --follow /app:80": func(c *colony) {
			c.abandon(service("/app", 81, "silent"))
			c.abandon(service("/app", 81, "dies-later"))
		},
		"good, a.org --root /www, app.org --follow /app:80": func(c *colony) {
			c.works(sites(static))
			c.ends(sites(blog, spec.Site{Name: "a.org", Root: "/refused"}), spec.TakenBack, "the port is taken")
			if err := c.client().Paused(c.Context(), []string{"/app"}, func() error { return nil }); err != nil {
				c.Fatal(err)
			}
		},
	} {
		for n, died := 1, true; died && !t.Failed(); n++ {
			play(t, func(c *colony) {
				c.works(app("good"))
				c.works(sites(follower))
				c.locked(func() { c.diesAt = c.writes + n })
				change(c)
				c.set("b is down", true)
				c.settles(want)
				c.locked(func() { died = c.writes >= c.diesAt })
			})
		}
	}
}

func TestAChangeThatHarmsASiteIsTakenBack(t *testing.T) {
	play(t, func(c *colony) {
		c.works(service("/db", 3306, "good"))
		c.works(sites(static))
		c.works(sites(blog)) // it is still watched, and innocent
		c.ends(sites(wildcard), spec.TakenBack, "a.org fails on a and b: it has no certificate")
		c.ends(sites(spec.Site{Name: "a.org", To: []string{"http://dead"}}), spec.TakenBack, "502")
		c.ends(service("/db", 3306, "errors"), spec.TakenBack, "blog.org fails")
		c.abandon(sites(wildcard))
		c.set("b is down", true)
		c.locked(c.elect)
		c.settles("good, a.org --root /www, blog.org --php /blog")
	})
}

func TestAnInnocentChangeStays(t *testing.T) {
	password, imported := service("/db", 3306, "new"), sites(static)
	password.Services[0].Verifier, imported.Import = "hash", true
	for want, change := range map[string]func(*colony){
		"app, new, blog.org --php /blog": func(c *colony) { c.works(password) },
		"app, db, a.org --to http://dead, blog.org --php /blog": func(c *colony) {
			c.works(sites(spec.Site{Name: "a.org", To: []string{"http://dead"}}))
			c.set("blog.org fails", true)
		},
		"new, blog.org --php /blog": func(c *colony) {
			c.works(app("new"))
			_ = c.store.Put(c.Context(), "services/db", nil)
		},
		"app, db, *.org --root /www, a.org --root /www, blog.org --php /blog": func(c *colony) {
			c.works(imported)
			c.works(Request{Sites: []spec.Site{wildcard}, Keep: true})
		},
	} {
		play(t, func(c *colony) {
			c.works(app("app"))
			c.works(service("/db", 3306, "db"))
			c.works(sites(blog))
			change(c)
			c.settles(want)
		})
	}
}

func TestTheWholeSetIsChecked(t *testing.T) {
	play(t, func(c *colony) {
		c.mount = c.TempDir()
		if err := errors.Join(os.Mkdir(c.mount+"/data", 0o755), os.Symlink("data", c.mount+"/link")); err != nil {
			c.Fatal(err)
		}
		drive := spec.Site{Name: "drive.org", Dav: "/blog"}
		c.refuses(sites(blog, drive), "their own code")
		c.refuses(sites(blog, blog), "twice")
		c.refuses(service("/a/../b", 0, "x"), "no directory")
		c.refuses(app(strings.Repeat("x", registry.MaxValue)), "at most 32 KiB")
		c.works(service("/data/cache", 6379, "redis"))
		for dir, want := range map[string]string{"/": "a.org hides", "/data": "a.org hides", "/link": "a.org hides"} {
			c.refuses(sites(spec.Site{Name: "a.org", Dav: dir}), "would give away")
			c.warnings = nil
			c.works(sites(spec.Site{Name: "a.org", Root: dir}))
			if len(c.warnings) != 1 || !strings.Contains(c.warnings[0], want) {
				c.Errorf("%s: %q", dir, c.warnings)
			}
			_ = c.store.Put(c.Context(), "sites/a.org", nil)
		}
		generated := spec.Site{Name: "a.org", Root: "/link/cache"}
		c.refuses(sites(generated), "--expose others")
		c.refuses(sites(spec.Site{Name: "a.org", Root: "/blog"}, drive), "would publish all files of drive.org")
		generated.Expose = []string{spec.ExposeOthers}
		c.works(sites(generated))
		_ = c.store.Put(c.Context(), "sites/a.org", []byte(`{"name":"a.org","root":"/made"}`))
		c.refuses(service("/made", 0, "generate"), "add a.org with --expose others")
		_ = c.store.Put(c.Context(), "sites/a.org", nil)
		for _, dir := range []string{"/data/cache/.service", "/data/cache/.service/volumes"} {
			c.refuses(sites(spec.Site{Name: "a.org", Root: dir}), "would give away")
		}
		c.works(sites(spec.Site{Name: "a.org", Root: "/data/cache/.service/volumes/media"}))
		_ = c.store.Put(c.Context(), "sites/a.org", nil)
		c.set("no room for sites/blog.org", true)
		c.ends(sites(static, blog), spec.TakenBack, "it is full")
		c.has("redis")
		c.set("no room for sites/blog.org", false)
		done := make(chan error)
		for _, s := range []spec.Site{blog, drive} {
			go func() {
				_, err := c.client().Try(c.Context(), sites(s))
				done <- err
			}()
		}
		if one, other := <-done, <-done; (one == nil) == (other == nil) {
			c.Errorf("two at once: %v, %v", one, other)
		}
	})
}

func TestWhatAnOlderReleaseHasStoredCanBeChanged(t *testing.T) {
	play(t, func(c *colony) {
		c.works(sites(spec.Site{Name: "a.org", Dav: "/"}))
		_ = c.store.Put(c.Context(), "sites/a.org", []byte(`{"name":"a.org","root":"/"}`))
		_ = c.store.Put(c.Context(), "services/app", []byte(`{"path":"/app","command":["old"]}`))
		c.ends(app("exits"), spec.TakenBack, "")
		c.refuses(sites(spec.Site{Name: "a.org", Dav: "/"}), "would give away")
		c.settles("old, a.org --root /")
		if len(c.warnings) != 2 || !strings.Contains(c.warnings[0], "all files in the colony") || !strings.Contains(c.warnings[1], "a.org hides /app") {
			c.Errorf("%q", c.warnings)
		}
	})
}

func TestTakingBackBreaksNoRule(t *testing.T) {
	play(t, func(c *colony) {
		c.works(app("good"))
		c.abandon(service("/app", 81, "dies-later"))
		c.refuses(service("/other", 80, "other"), "on trial")
		time.Sleep(2 * Steady)
		c.works(service("/other", 80, "other"))
		c.settles("dies-later, other")
	})
}

func TestNoServiceStaysPaused(t *testing.T) {
	play(t, func(c *colony) {
		paths := []string{"/app"}
		c.works(app("good"))
		err := c.client().Paused(c.Context(), paths, func() error {
			time.Sleep(5 * pauseLease)
			c.has("")
			c.refuses(app("other"), "a restore has stopped")
			c.refuses(sites(spec.Site{Name: "a.org", Dav: "/app"}), "would give away")
			return os.ErrClosed
		})
		if !errors.Is(err, os.ErrClosed) {
			c.Error(err)
		}
		c.has("good")

		c.set("restoring", true)
		ctx, kill := context.WithCancel(c.Context())
		_ = c.client().Paused(ctx, paths, func() error { kill(); return nil })
		time.Sleep(5 * pauseLease)
		c.has("")
		c.set("restoring", false)
		c.locked(c.elect)
		time.Sleep(pauseLease + longestTick)
		c.has("good")

		c.set("stuck", true)
		if err := c.client().Paused(c.Context(), paths, nil); !strings.Contains(fmt.Sprint(err), "has not stopped") {
			c.Error(err)
		}
		c.settles("good")
	})
}

func TestTheCostOfManySitesAndChanges(t *testing.T) {
	play(t, func(c *colony) {
		var many Request
		for i := range 500 {
			many.Sites = append(many.Sites, spec.Site{Name: fmt.Sprintf("s%d.org", i), Root: "/www"})
		}
		c.works(many)
		c.locked(func() {
			if c.writes > 510 || c.calls > 1100 || len(c.list(registry.Sites)) != 500 {
				c.Errorf("%d writes in %d calls", c.writes, c.calls)
			}
		})
	})
	play(t, func(c *colony) {
		for range keptRecords + 5 {
			c.works(sites(static))
		}
		c.settles("a.org --root /www")
		if n := len(c.list(spec.ChangePrefix)); n != keptRecords {
			c.Errorf("%d records", n)
		}
	})
}

func TestOneHostHasOneSite(t *testing.T) {
	play(t, func(c *colony) {
		unicode, ascii := spec.Site{Name: "bücher.org", Root: "/a"}, spec.Site{Name: "xn--bcher-kva.org", Root: "/b"}
		c.refuses(sites(unicode, ascii), "another spelling")
		c.works(sites(unicode))
		c.refuses(sites(ascii), "another spelling of the site bücher.org")
		_ = c.store.Put(c.Context(), ascii.Key(), encode(ascii)) // as 0.6.0 did
		ascii.Root = "/c"
		c.works(sites(ascii))
		if len(c.warnings) != 1 || !strings.Contains(c.warnings[0], "are one host") {
			c.Errorf("%q", c.warnings)
		}
	})
}

func TestANameThatGetsNoCertificateIsRefused(t *testing.T) {
	play(t, func(c *colony) {
		public, private := spec.Site{Name: "my_shop.a.org", Root: "/a"}, spec.Site{Name: "my_shop.a.org", Root: "/a", Internal: true}
		c.refuses(sites(public), "can never get a certificate")
		c.works(sites(private))
		c.refuses(sites(public), "can never get a certificate")
		_ = c.store.Put(c.Context(), public.Key(), encode(public)) // as 0.8.0 did
		public.Root = "/b"
		c.works(sites(public))
	})
}
