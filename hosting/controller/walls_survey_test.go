package controller

import (
	"fmt"
	"path"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
	"github.com/honeyant/honeyant/internal/worker"
	"github.com/honeyant/honeyant/meta"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// plant takes entries such as "/dir OWNER MODE" and "/link -> TARGET".
func plant(t *testing.T, c *vfstest.Cluster, entries string) {
	tree := tree{state: c.State()}
	for entry := range strings.SplitSeq(entries, ", ") {
		name, target, isLink := strings.Cut(entry, " -> ")
		op := &meta.Make{Volume: honeyant.MainVolume, Mode: honeyant.ModeSymlink | 0o777, Target: target}
		if !isLink {
			_, err := fmt.Sscanf(entry, "%s %d %o", &name, &op.UID, &op.Mode)
			must(t, err)
			op.Mode |= honeyant.ModeDir
		}
		op.Parent, op.Name = tree.lstat(path.Dir(name)).Ino, path.Base(name)
		_, err := meta.Do(t.Context(), c.Leader.Direct(), op)
		must(t, err)
	}
}

func wantSteps(t *testing.T, c WallInput, want string) {
	t.Helper()
	all, err := c.Scan(t.Context(), WallQuery{Mount: "/mnt"})
	must(t, err)
	var steps []string
	for _, gap := range Gaps(all) {
		steps = append(steps, fmt.Sprint(gap.Path, " ", gap.Step))
	}
	if got := strings.Join(steps, ", "); got != want {
		t.Errorf("got %q, want %q: %+v", got, want, all)
	}
}

func TestOnlyWhatIsClearIsLeftToTheCommand(t *testing.T) {
	type sites = []spec.Site
	type services = []spec.Service
	own := sites{{PHP: "/a", Home: "/a", UID: 70001}}
	for _, c := range []struct {
		name, entries string
		sites         sites
		services      services
		want          string
	}{
		{"closed drive", "/a 0 700", sites{{Dav: "/a"}}, nil, ""},
		{"drive of www-data", "/a 33 700", sites{{Dav: "/a"}}, nil, "/a mode"},
		{"drive with a group", "/a 0 750", sites{{S3: "/a"}}, nil, "/a mode"},
		{"drive behind a link", "/a 0 711, /b -> /mnt/a", sites{{SFTP: "/b"}}, nil, "/a mode"},
		{"sheltered drive", "/a 0 700, /a/b 5 777", sites{{Dav: "/a/b"}}, nil, ""},
		{"whole colony", "/a 0 700", sites{{Dav: "/"}}, nil, "/ by-hand"},
		{"missing and looping", "/a -> a", sites{{Dav: "/a"}, {PHP: "/a"}, {PHP: "/b"}}, nil, ""},
		{"own user", "/a 70001 700", own, nil, ""},
		{"restored site", "/a 33 700", own, nil, "/a own-user"},
		{"shared pool", "/a 33 700", sites{{PHP: "/a"}, {PHP: "/a"}}, nil, "/a own-user"},
		{"public", "/a 33 755, /a/public 33 755", sites{{PHP: "/a/public"}}, nil, "/a own-user"},
		{"interrupted", "/a 33 755, /a/public 70001 755", sites{{PHP: "/a/public"}}, nil, "/a own-user"},
		{"interrupted later", "/a 70001 700, /a/public 70001 755", sites{{PHP: "/a/public"}}, nil, "/a own-user"},
		{"a person's home", "/a 1000 755, /a/public 1000 755", sites{{PHP: "/a/public"}}, nil, "/a/public by-hand"},
		{"releases", "/a 33 755, /a/1 33 755, /a/now -> 1", sites{{PHP: "/a/now"}}, nil, "/a own-user"},
		{"link turned to a stranger", "/a 33 755, /b 7 700, /a/public -> ../b", sites{{PHP: "/a/public"}}, nil, "/b by-hand"},
		{"link turned to a neighbour", "/a 33 755, /b 33 700, /a/public -> ../b", sites{{PHP: "/a/public"}}, nil, "/a by-hand"},
		{"nested sites", "/a 33 755, /a/b 33 755", sites{{PHP: "/a"}, {PHP: "/a/b"}}, nil, "/a by-hand"},
		{"site and service", "/a 33 755", sites{{PHP: "/a"}}, services{{Path: "/a", UID: 7}}, "/a by-hand"},
		{"service in a drive", "/a 0 755, /a/b 7 700", sites{{Dav: "/a"}}, services{{Path: "/a/b", UID: 7}}, "/a by-hand"},
		{"drive in a service", "/a 7 700, /a/b 7 755", sites{{Dav: "/a/b"}}, services{{Path: "/a", UID: 7}}, ""},
		{"root", "/a 0 755", nil, services{{Path: "/a"}}, "/a mode"},
		{"one site of www-data", "/a 33 700", sites{{PHP: "/a", PHPUser: "www-data"}}, nil, ""},
		{"open site of www-data", "/a 0 755", sites{{PHP: "/a", PHPUser: "www-data"}}, nil, "/a by-hand"},
		{"two sites of www-data", "/a 33 700, /b 33 700", sites{{PHP: "/a", PHPUser: "www-data"}, {PHP: "/b", PHPUser: "www-data"}}, nil, "/a by-hand, /b by-hand"},
		{"Compose behind env", "/a 1000 700", nil, services{{Path: "/a", Command: strings.Fields("env A=1 docker compose up")}}, ""},
		{"Compose of www-data", "/a 33 700", nil, services{{Path: "/a", Command: []string{"docker"}}}, "/a by-hand"},
		{"Compose of a neighbour", "/a 7 700, /b 7 700", nil, services{{Path: "/a", Command: []string{"docker"}}, {Path: "/b", UID: 7}}, "/a by-hand"},
		{"applications", "/apps 0 755, /apps/.releases 0 700, /apps/api 70001 700, /apps/blog 70002 700, /apps/blog/public 70002 755, " +
			"/apps/www 0 700, /apps/git 0 700, /apps/wiki 0 700",
			sites{{PHP: "/apps/blog/public", Home: "/apps/blog", UID: 70002}, {Root: "/apps/www"}, {Follow: "/apps/api:80"}},
			services{{Path: "/apps/api", User: "colony-70001", UID: 70001}, {Path: "/apps/git", Command: strings.Fields("docker compose -p git up")},
				{Path: "/apps/wiki", Command: strings.Fields("docker-compose -p wiki up")}}, ""},
		{"twins", "/a 7 700, /b 7 700", nil, services{{Path: "/a", UID: 7}, {Path: "/b", UID: 7}}, "/a by-hand, /b by-hand"},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cluster := vfstest.NewCluster(t, 1, 1<<30)
				plant(t, cluster, c.entries)
				wantSteps(t, WallInput{State: cluster.State(), Sites: c.sites, Services: c.services}, c.want)
			})
		})
	}
}

func TestAnEarlierSnapshotStaysOpenUntilAllAreClosed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cluster := t.Context(), vfstest.NewCluster(t, 1, 1<<30)
		keeper, group := snapshot.New(snapshot.Options{Meta: cluster.Leader.Direct(), Volume: honeyant.MainVolume, State: cluster.State()}), new(worker.Group)
		must(t, keeper.Start(ctx, group))
		defer group.Close()
		plant(t, cluster, "/a 0 755, /a/b 0 755")
		_, err := keeper.Create(ctx, "/a/b", "monday")
		must(t, err)
		time.Sleep(time.Minute)
		tree := tree{state: cluster.State()}
		_, err = meta.Do(ctx, cluster.Leader.Direct(), &meta.SetAttr{Volume: honeyant.MainVolume, Ino: tree.lstat("/a").Ino, Valid: meta.SetMode, Mode: 0o700})
		must(t, err)
		c := WallInput{State: cluster.State(), Sites: []spec.Site{{Dav: "/a"}}, Snapshots: []string{"monday"}}
		wantSteps(t, c, "/a snapshots")
		must(t, SetSnapshots(ctx, cluster.Leader.Direct(), true))
		wantSteps(t, c, "")
		must(t, SetSnapshots(ctx, cluster.Leader.Direct(), false))
		wantSteps(t, c, "/a snapshots")
	})
}

func TestACopyDoesNotKeepTheUserOfItsOriginal(t *testing.T) {
	all := []Wall{{Path: "/copy", Owner: 70001}, {Path: "/a", Owner: 70001, Sites: []spec.Site{{UID: 70001}}}}
	if beside, alone := all[0].KeptID(all), all[0].KeptID(all[:1]); beside != 0 || alone != 70001 {
		t.Errorf("it keeps %d beside the original, and %d alone", beside, alone)
	}
}

func TestASiteThatIsLockedOutIsNamedSo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := vfstest.NewCluster(t, 1, 1<<30)
		plant(t, cluster, "/a 33 700, /b 70002 700")
		c := WallInput{State: cluster.State(), Sites: []spec.Site{{PHP: "/a", Home: "/a", UID: 70001}, {PHP: "/b"}}}
		wantSteps(t, c, "/a own-user, /b own-user")
		all, err := c.Scan(t.Context(), WallQuery{})
		if text := fmt.Sprint(Gaps(all)); err != nil || strings.Count(text, "PHP cannot enter") != 2 {
			t.Errorf("%s, %v", text, err)
		}
	})
}
