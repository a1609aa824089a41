package sim_test

import (
	"bytes"
	"encoding/json"
	"io"
	"math"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/honeyant/honeyant/daemon/buckets"
	"github.com/honeyant/honeyant/storage/bucket"
	"github.com/honeyant/honeyant/storage/bucket/buckettest"
	"github.com/honeyant/honeyant/test/sim"
)

const (
	daysKey = "s3:object-lock-remaining-retention-days"
	holdKey = "s3:object-lock-event-hold"
)

type statement struct {
	Effect, Resource string
	Action           []string
	Condition        struct{ NumericGreaterThan, StringEquals map[string]string }
}

// access is one right that a request needs, with the values of the condition keys.
type access struct {
	action, resource string
	days             int
	hold             string
}

type accessPolicy []statement

// guidePolicies returns the policies of the guide for the test bucket.
func guidePolicies(t *testing.T) (reader, colony accessPolicy) {
	guide, err := os.ReadFile("../../doc/guides/object-lock.md")
	if err != nil {
		t.Fatal(err)
	}
	var all []accessPolicy
	for _, block := range regexp.MustCompile("(?s)```json\n(.*?)```").FindAllStringSubmatch(string(guide), -1) {
		var p struct {
			Version   string
			Statement accessPolicy
		}
		d := json.NewDecoder(strings.NewReader(strings.NewReplacer("archive", buckettest.Name, "colony", "c").Replace(block[1])))
		d.DisallowUnknownFields()
		if err := d.Decode(&p); err != nil || p.Version != "2012-10-17" {
			t.Fatal(block[1], err)
		}
		all = append(all, p.Statement)
	}
	return all[0], slices.Concat(all[1:]...)
}

func (s statement) applies(a access) bool {
	prefix, wild := strings.CutSuffix(s.Resource, "*")
	if !slices.Contains(s.Action, a.action) || a.resource != prefix && !(wild && strings.HasPrefix(a.resource, prefix)) {
		return false
	}
	if c := s.Condition.NumericGreaterThan; c != nil {
		most, err := strconv.Atoi(c[daysKey])
		return err == nil && a.days > most
	}
	return s.Condition.StringEquals == nil || a.hold != "" && s.Condition.StringEquals[holdKey] == a.hold
}

func (p accessPolicy) allows(a access) bool {
	has := func(effect string) bool {
		return slices.ContainsFunc(p, func(s statement) bool { return s.Effect == effect && s.applies(a) })
	}
	return has("Allow") && !has("Deny")
}

// needs returns the rights that S3 asks for a request. An unknown request needs one that nobody
// has.
func needs(r *http.Request, body []byte) (all []access) {
	q := r.URL.Query()
	path := strings.Trim(r.URL.Path, "/")
	until := r.Header.Get("X-Amz-Object-Lock-Retain-Until-Date")
	actions := []string{"unknown"}
	version := map[bool]string{true: "Version"}[q.Has("versionId")]
	switch onBucket := !strings.Contains(path, "/"); {
	case onBucket && q.Has("versions"):
		actions = []string{"ListBucketVersions"}
	case onBucket && q.Has("object-lock") && r.Method == http.MethodGet:
		actions = []string{"GetBucketObjectLockConfiguration"}
	case onBucket && q.Has("list-type"):
		actions = []string{"ListBucket"}
	case onBucket:
	case r.Method == http.MethodPut && q.Has("retention"):
		actions = []string{"PutObjectRetention"}
		until = string(regexp.MustCompile(`Date>([^<]+)`).FindSubmatch(body)[1])
	case r.Method == http.MethodPut && until != "":
		actions = []string{"PutObject", "PutObjectRetention"}
	case r.Method == http.MethodPut:
		actions = []string{"PutObject"}
	case r.Method == http.MethodDelete:
		actions = []string{"DeleteObject" + version}
	case r.Method == http.MethodGet, r.Method == http.MethodHead:
		actions = []string{"GetObject" + version}
	}
	end, _ := time.Parse(time.RFC3339, until)
	for _, action := range actions {
		all = append(all, access{action: "s3:" + action, resource: "arn:aws:s3:::" + path, days: int(math.Ceil(time.Until(end).Hours() / 24))})
	}
	return all
}

// policed fails the test for each request that a policy refuses.
type policed struct {
	t      *testing.T
	next   http.RoundTripper
	policy accessPolicy
	used   sync.Map
}

func (p *policed) RoundTrip(r *http.Request) (*http.Response, error) {
	var body []byte
	if r.URL.Query().Has("retention") {
		body, _ = io.ReadAll(r.Body)
		r.Body = io.NopCloser(bytes.NewReader(body))
	}
	for _, a := range needs(r, body) {
		p.used.Store(a.action, true)
		if !p.policy.allows(a) {
			p.t.Errorf("the policy refuses %+v", a)
		}
	}
	return p.next.RoundTrip(r)
}

func (p *policed) expectAllUsed() {
	p.used.Store("s3:GetObjectRetention", true) // without it, HEAD only leaves out the lock
	for _, s := range p.policy {
		for _, action := range s.Action {
			if _, ok := p.used.Load(action); !ok {
				p.t.Errorf("no request needs %s", action)
			}
		}
	}
}

func TestGuidePoliciesAllowWhatTheColonyAsks(t *testing.T) {
	s3 := buckettest.New()
	reader, colony := guidePolicies(t)
	writes, reads := &policed{t: t, next: s3, policy: colony}, &policed{t: t, next: s3, policy: reader}
	sim.Run(t, sim.Options{Nodes: 1, Buckets: writes}, func(c *sim.Cluster) {
		f := &farColony{&bucketColony{c, s3, map[string][]byte{}}, "cold", ids(1), nil}
		s3.EnableLock(bucket.Retention{Mode: bucket.Compliance, Days: 1})
		f.must(c.Leader().Command("store.add", coldBucket, nil))
		f.start("d", "")
		f.overwrite()
		f.awaitKept(f.backUpNow)
		f.keepDays(30) // the most that the guide's limit is for
		f.overwrite()
		f.Eventually("the locks are renewed", time.Hour, func() bool {
			sim.Sleep(30 * time.Second)
			return time.Until(status(c).Buckets[0].Lock.Until) > 31*24*time.Hour
		})
		f.keptPoints()
		source := f.source()
		f.PowerOff(1)
		source.Transport, source.Trial = reads, true
		_, err := f.chosen(source)
		f.must(err)
		source.At = time.Now()
		f.hide("c/")
		r, err := buckets.Scan(f.TB.Context(), buckets.Source{Location: source.Location, Credentials: source.Credentials, Key: source.Key, Transport: reads})
		f.must(err)
		r.Close()
		f.readAll(f.Rebuild(source))
	})
	writes.expectAllUsed()
	reads.expectAllUsed()
}

func TestGuidePoliciesRefuseLongLocks(t *testing.T) {
	reader, colony := guidePolicies(t)
	const object = "arn:aws:s3:::test/c/honeyant.json"
	for _, action := range []string{"s3:PutObject", "s3:PutObjectRetention"} {
		usual := access{action, object, 59, ""}
		if !colony.allows(usual) || reader.allows(usual) || colony.allows(access{action, object, 61, ""}) || colony.allows(access{action, object, 1, "ON"}) {
			t.Errorf("%s is not limited", action)
		}
	}
}
