package sim_test

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/capacity/advice"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/meta/filelock"
	"github.com/honeyant/honeyant/storage/bucket/buckettest"
	"github.com/honeyant/honeyant/storage/chunk/chunktest"
	"github.com/honeyant/honeyant/test/sim"
)

// linkRig is a colony with a bucket linked at /b, seen from its last machine.
type linkRig struct {
	*sim.Cluster
	s3    *buckettest.Server
	req   api.LinkRequest
	files sim.Files
}

func withLink(t *testing.T, nodes int, test func(r linkRig)) {
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	s3 := buckettest.New()
	sim.Run(t, sim.Options{Nodes: nodes, Buckets: s3}, func(c *sim.Cluster) {
		r := linkRig{c, s3, api.LinkRequest{Path: "/b", InVolume: true, Location: s3.Client("").Location(), Credentials: buckettest.Credentials, RefreshSeconds: 5},
			sim.Files{Host: c.Hosts()[nodes-1]}}
		succeed(c, r.files.Host.Command("volume.link", r.req, nil))
		test(r)
	})
}

func (r linkRig) fails(err error, kind honeyant.Kind) {
	r.TB.Helper()
	if !errors.Is(err, kind) {
		r.TB.Errorf("got %v, want %v", err, kind)
	}
}

func (r linkRig) stat(path string) honeyant.Attr {
	r.TB.Helper()
	a, err := r.files.Stat(r.TB.Context(), path)
	succeed(r.Cluster, err)
	return a
}

func (r linkRig) costs(requests int, f func()) {
	r.TB.Helper()
	before := r.s3.Requests()
	if f(); r.s3.Requests()-before != requests {
		r.TB.Errorf("%d requests, want %d", r.s3.Requests()-before, requests)
	}
}

// walk returns the paths of the files below dir, by their content.
func (r linkRig) walk(dir string, paths map[string]string) map[string]string {
	names, err := r.files.List(r.TB.Context(), dir)
	succeed(r.Cluster, err)
	for _, name := range names {
		if a := r.stat(dir + "/" + name); a.IsDir() {
			r.walk(dir+"/"+name, paths)
			continue
		}
		data, err := r.files.Get(r.TB.Context(), dir+"/"+name)
		succeed(r.Cluster, err)
		paths[string(data)] = dir + "/" + name
	}
	return paths
}

func TestLinkShowsEveryKey(t *testing.T) {
	withLink(t, 2, func(r linkRig) {
		plain := []string{"写真/夏 休み.jpg", "か\u3099", "が", "a+b %20&?#=", "new\nline", " space ", `back\slash`, "both", "marked/x"}
		odd := []string{"both/inner", "double//slash", "/leading", "dot/./x", "dot/../x", strings.Repeat("長", 100)}
		for _, key := range slices.Concat(plain, odd) {
			r.s3.Put(key, []byte(key))
		}
		r.s3.Put("marked", nil)
		r.s3.Put("empty/", nil)
		paths := r.walk("/b", map[string]string{})
		if a := r.stat("/b/empty"); !a.IsDir() || len(paths) != len(plain)+len(odd) {
			t.Errorf("found %q", paths)
		}
		for _, key := range plain { // on a machine that has listed nothing
			wantContent(r.Cluster, 1, "/b/"+key, []byte(key))
		}
		for _, key := range odd {
			wantContent(r.Cluster, 1, paths[key], []byte(key))
		}
	})
}

func TestLinkListsLazily(t *testing.T) {
	withLink(t, 1, func(r linkRig) {
		const count = 2500
		for i := range count {
			r.s3.Put(fmt.Sprintf("%04d", i), []byte("x"))
		}
		ctx, v := r.TB.Context(), r.files.Host.Volume()
		r.costs(1, func() { r.stat("/b/2222"); r.stat("/b/2222") })
		var seen []string
		var cookie uint64
		more := func() bool {
			entries, eof, err := v.List(ctx, r.stat("/b").Ino, cookie, 700)
			succeed(r.Cluster, err)
			for _, e := range entries {
				seen, cookie = append(seen, e.Name), e.Cookie
			}
			return !eof
		}
		r.costs(1, func() { more(); r.stat("/b/0999") })
		r.s3.Delete("0001")
		r.costs(0, func() { sim.Sleep(6 * time.Second) })
		r.costs(3, func() {
			for range 2 {
				if names, err := r.files.List(ctx, "/b"); err != nil || len(names) != count-1 {
					t.Errorf("%d names, %v", len(names), err)
				}
			}
			_, err := r.files.Stat(ctx, "/b/0001")
			r.fails(err, honeyant.NotExist)
		})
		sim.Sleep(6 * time.Second)
		r.costs(13, func() { // a walk through a listing that has expired
			for _, name := range seen[2:] {
				r.stat("/b/" + name)
			}
		})
		r.Kill(1)
		v = r.Start(1).Volume()
		for more() {
		}
		if len(seen) != count || len(slices.Compact(seen)) != count {
			t.Errorf("a listing across a refresh and a restart has %d names", len(seen))
		}
	})
}

func TestLinkReads(t *testing.T) {
	withLink(t, 2, func(r linkRig) {
		ctx, data := r.TB.Context(), chunktest.Bytes(1, 5<<20+7)
		r.s3.Put("film", data)
		n := 0
		r.s3.Inject(func(string, string) buckettest.Fault {
			n++
			return buckettest.Fault{Delay: 200 * time.Millisecond, SlowDown: n%4 == 1, Cut: n%4 == 3}
		})
		wantContent(r.Cluster, 1, "/b/film", data)
		r.s3.Inject(nil)
		r.costs(1, func() { wantContent(r.Cluster, 2, "/b/film", data) }) // the data comes from the neighbour

		r.s3.Put("changing", data[:1<<20])
		f, err := r.files.Host.Volume().Open(ctx, r.stat("/b/changing").Ino, vfs.OpenFlags{Read: true})
		succeed(r.Cluster, err)
		succeed(r.Cluster, r.files.Host.Volume().SetLock(ctx, f.Ino(), filelock.Lock{Kind: filelock.Flock}, false))
		r.s3.Put("changing", data[1<<20:2<<20])
		_, err = f.ReadAt(ctx, make([]byte, 10), 500_000)
		r.fails(err, honeyant.Stale)
		succeed(r.Cluster, f.Release(ctx, 0))
		wantContent(r.Cluster, 2, "/b/changing", data[1<<20:2<<20])

		r.s3.Inject(func(string, string) buckettest.Fault { return buckettest.Fault{Deny: true} })
		_, err = r.files.Get(ctx, "/b/other")
		r.fails(err, honeyant.Permission)
		var links []api.LinkStatus
		if err := r.Host(2).Command("volume.links", nil, &links); err != nil || len(links) != 1 || links[0].Problem == "" {
			t.Errorf("%+v, %v", links, err)
		}
		r.s3.Inject(func(string, string) buckettest.Fault { return buckettest.Fault{Delay: time.Hour} })
		_, err = r.files.Get(ctx, "/b/other")
		r.fails(err, honeyant.Unavailable)
	})
}

func TestLinkLife(t *testing.T) {
	withLink(t, 1, func(r linkRig) {
		ctx, h := r.TB.Context(), r.Host(1)
		r.s3.Put("x", []byte("x"))
		succeed(r.Cluster, r.files.Put(ctx, "/mine", nil))
		for _, err := range []error{r.files.Put(ctx, "/b/new", nil), r.files.Overwrite(ctx, "/b/x", nil), r.files.Mkdir(ctx, "/b/dir"),
			r.files.Remove(ctx, "/b/x"), r.files.Rename(ctx, "/b/x", "/x", true), r.files.Rename(ctx, "/mine", "/b/mine", true)} {
			r.fails(err, honeyant.ReadOnly)
		}
		r.fails(h.Volume().Rmdir(ctx, honeyant.RootIno, "b"), honeyant.NotEmpty)
		bad := r.req
		for path, kind := range map[string]honeyant.Kind{"/": honeyant.Exist, "/mine": honeyant.Exist, "/.trash": honeyant.ReadOnly, "/b/in": honeyant.ReadOnly, "/no/where": honeyant.NotExist} {
			bad.Path = path
			r.fails(h.Command("volume.link", bad, nil), kind)
		}
		bad.Path, bad.Credentials.AccessKey = "/b", "wrong"
		r.fails(h.Command("volume.link", bad, nil), honeyant.Permission)
		succeed(r.Cluster, h.Command("volume.link", r.req, nil))
		succeed(r.Cluster, r.files.Rename(ctx, "/b", "/moved", false))
		r.PowerOff(1)
		if bytes.Contains(diskImage(r.Cluster, h), []byte(buckettest.Credentials.SecretKey)) {
			t.Error("the secret key is on the disk")
		}
		r.Start(1)
		r.Settle()
		wantContent(r.Cluster, 1, "/moved/x", []byte("x"))
		fsck(r.Cluster)
		r.fails(h.Command("volume.unlink", r.req, nil), honeyant.Invalid)
		r.req.Path = "/moved"
		succeed(r.Cluster, h.Command("volume.unlink", r.req, nil))
		_, err := r.files.Stat(ctx, "/moved")
		r.fails(err, honeyant.NotExist)
		fsck(r.Cluster)
	})
}

func TestLinkCosts(t *testing.T) {
	withLink(t, 3, func(r linkRig) {
		r.req.Prices = &advice.Offer{Kind: api.KindBucket, Monthly: advice.Money{Amount: 1, Currency: "USD"}, Minimum: 50, EgressGB: 1e4}
		succeed(r.Cluster, r.Host(1).Command("volume.link", r.req, nil))
		succeed(r.Cluster, r.Host(1).Command("alerts.set", alerts.SetRequest{Set: []string{"budget=2USD"}}, nil))
		for _, h := range r.Hosts() {
			data := chunktest.Bytes(int(h.ID), 100_000)
			r.s3.Put(h.ID.String(), data)
			wantContent(r.Cluster, h.ID, "/b/"+h.ID.String(), data)
		}
		succeed(r.Cluster, r.Host(1).Command("volume.unlink", r.req, nil))
		r.Stop(r.Leader().ID) // before its report is due
		sim.Sleep(30 * time.Second)
		var s api.Status
		succeed(r.Cluster, r.Leader().Command("status", nil, &s))
		if len(s.Links) != 1 {
			t.Fatalf("%+v", s.Links)
		}
		if l := s.Links[0]; int(l.Usage.Reads+l.Usage.Writes) != r.s3.Requests() || l.Cost.Total.Rounded() != "$3.00" {
			t.Errorf("%+v after %d requests", l, r.s3.Requests())
		}
		if !slices.ContainsFunc(s.Findings, func(f api.Finding) bool { return strings.HasPrefix(f.Key, "budget/") }) {
			t.Errorf("the budget is not exceeded: %+v", s.Findings)
		}
	})
}
