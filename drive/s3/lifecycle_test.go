package s3

import (
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	sdk "github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/honeyant/honeyant/api/door"
	"github.com/honeyant/honeyant/drive/access"
)

const enabled = "<Status>Enabled</Status>"

func expiring(prefix string, days int) string {
	return fmt.Sprintf("<Rule><ID>%d days</ID><Filter><Prefix>%s</Prefix></Filter>%s<Expiration><Days>%[1]d</Days></Expiration></Rule>", days, prefix, enabled)
}

func (s *site) putRules(rules ...string) string {
	return s.signed("PUT /pot?lifecycle", "<LifecycleConfiguration>\n"+strings.Join(rules, "\n")+"</LifecycleConfiguration>")
}

// sweepAt is one look of a gateway whose clock shows now.
func (s *site) sweepAt(now time.Time, moving func(key string)) {
	e := &expirer{Server: s.server.Load(), log: slog.New(slog.NewTextHandler(s.Output(), nil)), moving: moving}
	e.look(s.Context(), now)
}

// A test cannot set a ctime back. So these times lie ahead, where the mtime decides.
var (
	longAgo = time.Date(2114, 1, 15, 10, 30, 0, 0, time.UTC)
	third   = time.Date(2114, 1, 19, 0, 0, 0, 0, time.UTC) // when its three days are over
	noPlan  = strings.NewReplacer(access.Uploads+" "+planName+" ", "", access.Uploads+" "+planName, "")
)

func (s *site) age(keys ...string) {
	for _, key := range keys {
		must(0, os.Chtimes(s.path(key), longAgo, longAgo))
	}
}

// renew makes a file one of the day third.
func (s *site) renew(key string) { must(0, os.Chtimes(s.path(key), third, third)) }

func (s *site) putOld(keys ...string) {
	for _, key := range keys {
		s.put(key, "old")
	}
	s.age(keys...)
}

func TestLifecycleRulesAreChecked(t *testing.T) {
	s := serve(t)
	const days = "<Expiration><Days>1</Days></Expiration>"
	for _, c := range [][2]string{
		{enabled + "<Filter>\n</Filter>" + days, "200"},
		{enabled + "<Prefix/><Expiration><Days>1</Days><ExpiredObjectDeleteMarker>false</ExpiredObjectDeleteMarker></Expiration>", "200"},
		{enabled + "<Filter><And><Prefix>a</Prefix></And></Filter>" + days, "200"},
		{"<Status>enabled</Status>" + days, "MalformedXML"},
		{enabled + "<Filter>logs/</Filter>" + days, "MalformedXML"},
		{enabled + "<Prefix>a</Prefix><Filter/>" + days, "MalformedXML"},
		{enabled + "<ID>" + strings.Repeat("x", 256) + "</ID>" + days, "InvalidArgument"},
		{enabled + "<Expiration><Days>0</Days></Expiration>", "InvalidArgument"},
		{enabled + "<AbortIncompleteMultipartUpload/>", "InvalidArgument"},
		{enabled, "InvalidRequest"},
		{enabled + "<Filter><And><Prefix>a</Prefix><Tag><Key>k</Key></Tag></And></Filter>" + days, "NotImplemented"},
		{enabled + "<Filter><ObjectSizeLessThan>1</ObjectSizeLessThan></Filter>" + days, "NotImplemented"},
		{enabled + "<Expiration><Date>2030-01-01T00:00:00Z</Date></Expiration>", "NotImplemented"},
		{enabled + "<Expiration><ExpiredObjectDeleteMarker>true</ExpiredObjectDeleteMarker></Expiration>", "NotImplemented"},
		{enabled + days + "<Transition><Days>1</Days></Transition>", "NotImplemented"},
		{enabled + days + "<NoncurrentVersionExpiration/>", "NotImplemented"},
	} {
		s.same(c[0]+s.putRules("<Rule>"+c[0]+"</Rule>"), c[0]+c[1])
		s.same(fmt.Sprint(s.signed("GET /pot?lifecycle&withUpdatedAt=true", "") == "NoSuchLifecycleConfiguration"), fmt.Sprint(c[1] != "200"))
		s.same(s.signed("DELETE /pot?lifecycle", ""), "204")
	}
	s.same(s.putRules(), "MalformedXML")
	s.same(s.putRules(expiring("a", 1), expiring("b", 1)), "InvalidArgument")
	s.same(s.putRules(expiring("a", 1)), "200")
	_, got, _ := strings.Cut(s.signed("GET /pot?lifecycle", ""), "<LifecycleConfiguration>")
	s.same(got, expiring("a", 1)+"</LifecycleConfiguration>")
	s.same(s.signed("DELETE /pot", ""), "204")
}

func TestObjectsExpireAtMidnight(t *testing.T) {
	s := serve(t)
	long := "logs/" + strings.Repeat("x", 255)
	s.put("logs/folder/", "")
	s.putOld("log", "logs/a/b/c", long, "off/a")
	s.age("logs/folder")
	s.same(s.putRules(expiring("logs", 9), expiring("logs/", 3), strings.Replace(expiring("off", 1), "Enabled", "Disabled", 1)), "200")
	s.same(*s.head(long).Expiration, `expiry-date="Fri, 19 Jan 2114 00:00:00 GMT", rule-id="3%20days"`)
	s.same(*must(s.PutObject(t.Context(), input("logs/new", ""))).Expiration, *s.head("logs/new").Expiration)
	s.renew("logs/new")
	s.same(fmt.Sprint(s.head("off/a").Expiration), "<nil>")
	before := s.tree()
	s.sweepAt(third.Add(-time.Second), nil)
	s.same(s.tree(), before)
	s.sweepAt(third, nil)
	s.same(noPlan.Replace(s.tree()), "log logs logs/new off off/a")

	// Nothing is due for three days, so no gateway walks the bucket.
	s.putOld("logs/late")
	s.sweepAt(third.Add(3*day), nil)
	s.same(s.read("logs/late"), "old")
	s.sweepAt(third.Add(4*day), nil)
	s.same(s.read("logs/late"), "NoSuchKey")
}

func TestAnObjectThatIsReplacedAsItExpiresStays(t *testing.T) {
	s := serve(t)
	long := strings.Repeat("x", 255)
	s.putOld("a", long)
	s.putRules(expiring("", 3))
	s.sweepAt(third, func(key string) {
		s.write("next", "new")
		s.renew("next")
		must(0, os.Rename(s.path("next"), s.path(key)))
	})
	s.same(s.read("a")+s.read(long), "newnew")
	s.same(noPlan.Replace(s.tree()), "a "+long)
}

// The rules have gone since the crash, and the files must come back all the same.
func TestASweepThatBrokeOffIsMended(t *testing.T) {
	s := serve(t)
	s.putRules(expiring("", 3))
	s.signed("DELETE /pot?lifecycle", "")
	aside := "dir/" + door.ExpiringPrefix()
	s.write(aside+"a", "a")
	s.write(aside+"/b", "b")
	s.write(aside+"c", "older")
	s.write("dir/c", "c")
	s.sweepAt(third, nil)
	s.same(noPlan.Replace(s.tree()), "dir dir/a dir/b dir/c")
	s.same(s.read("dir/a")+s.read("dir/b")+s.read("dir/c"), "abc")
}

func TestASweepMakesNoObjectOfSFTPsCopy(t *testing.T) {
	s := serve(t)
	s.putRules(expiring("", 3))
	s.signed("DELETE /pot?lifecycle", "")
	kept := access.KeptPrefix()
	s.write(kept+"a", "half")
	s.write(kept+"/b", "half")
	s.sweepAt(third, nil)
	s.same(strings.TrimSpace(noPlan.Replace(s.tree())), kept+" "+kept+"/b "+kept+"a")
}

func TestOneGatewaySweepsUntilTheRulesGo(t *testing.T) {
	s := serve(t)
	other := serveDir(t, s.dir)
	s.putOld("a", "b", "c")
	s.putRules(expiring("", 3))
	s.sweepAt(third, func(string) {
		other.sweepAt(third, func(string) { t.Error("two gateways sweep at once") })
		other.signed("DELETE /pot?lifecycle", "")
	})
	s.same(fmt.Sprint(len(strings.Fields(noPlan.Replace(s.tree())))), "2")
}

func TestUnfinishedUploadsEndByTheirRule(t *testing.T) {
	s := serve(t)
	s.putRules("<Rule><ID>r</ID><Prefix>tmp/</Prefix>" + enabled + "<AbortIncompleteMultipartUpload><DaysAfterInitiation>2</DaysAfterInitiation></AbortIncompleteMultipartUpload></Rule>")
	begin := func(key string) *sdk.CreateMultipartUploadOutput {
		return must(s.CreateMultipartUpload(t.Context(), &sdk.CreateMultipartUploadInput{Bucket: bucket, Key: &key}))
	}
	ruled, free := begin("tmp/a"), begin("b")
	parts := func(u *sdk.CreateMultipartUploadOutput) (*sdk.ListPartsOutput, error) {
		return s.ListParts(t.Context(), &sdk.ListPartsInput{Bucket: bucket, Key: u.Key, UploadId: u.UploadId})
	}
	s.same(*ruled.AbortRuleId+must(parts(ruled)).AbortDate.Format(http.TimeFormat), "r"+ruled.AbortDate.Format(http.TimeFormat))
	s.sweepAt(ruled.AbortDate.Add(-time.Second), nil)
	s.same(code(parts(ruled)), "OK")
	s.sweepAt(*ruled.AbortDate, nil)
	s.same(code(parts(ruled))+code(parts(free)), "NoSuchUploadOK")
}

func TestASweepWritesThroughNoLink(t *testing.T) {
	for _, link := range []func(string, string) error{os.Link, func(_, name string) error { return os.Symlink("../precious", name) }} {
		s := serve(t)
		s.put("precious", "bytes")
		s.putRules(expiring("logs/", 3))
		must(0, os.Remove(s.path(planName)))
		must(0, link(s.path("precious"), s.path(planName)))
		s.sweepAt(third, nil)
		s.same(s.read("precious"), "bytes")
	}
}

func TestRulesReachOtherOwnersOnlyIfRootHasSetThem(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("needs root")
	}
	for mode, want := range map[os.FileMode]string{0o755: "NoSuchKey", 0o775: "old", 0o775 | os.ModeSticky: "NoSuchKey"} {
		s := serve(t)
		s.putOld("own/a", "other/a")
		must(0, os.Chown(s.path("other"), 1234, 1234))
		must(0, os.Chmod(s.path("."), mode))
		s.putRules(expiring("", 3))
		s.sweepAt(third, nil)
		s.same(s.read("own/a")+" "+s.read("other/a"), "NoSuchKey "+want)
	}
}

func expireIntoTheTrash(t *testing.T, p pair) {
	long := "dir/" + strings.Repeat("x", 255)
	p.a.putOld("dir/film", long, "kept")
	p.a.putRules(expiring("", 3))
	var both sync.WaitGroup
	for _, pair := range [][2]*site{{p.a, p.b}, {p.b, p.a}} {
		both.Go(func() {
			pair[0].sweepAt(third, func(key string) {
				if key == "kept" {
					pair[1].put(key, "new")
					pair[1].renew(key)
				}
			})
		})
	}
	both.Wait()
	p.b.same(noPlan.Replace(p.b.tree())+" "+p.b.read("kept"), "kept new")
	for _, key := range []string{"dir/film", long} {
		p.machine.Colony.Until(time.Minute, "the trash has "+key, func() bool {
			listed, _ := p.machine.Call(time.Minute, "trash", "ls", p.a.path(key))
			return strings.Contains(listed.Out, key)
		})
	}
	p.machine.OK("restore", p.a.path("dir"))
	p.b.same(p.b.read("dir/film")+p.b.read(long), "oldold")
	p.b.same(noPlan.Replace(p.b.tree()), "dir dir/film "+long+" kept")
}
