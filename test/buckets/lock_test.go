package buckets_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/provision/localcluster"
	"github.com/honeyant/honeyant/storage/bucket"
	"github.com/honeyant/honeyant/storage/bucket/buckettest"
)

var reader = bucket.Credentials{AccessKey: "reader", SecretKey: "a-secret-for-reading"}

// minio starts a server whose bucket "pot" has Object Lock, but no default retention. Its two
// users have the policies of the guide.
func minio(t *testing.T) (*rig, *bucket.Client) {
	guide, err := os.ReadFile("../../doc/guides/object-lock.md")
	r := newRig(t, "minio", "mc")
	r.must(err)
	address := fmt.Sprint("127.0.0.1:", freePort())
	for name, value := range map[string]string{"MINIO_UPDATE": "off", "MINIO_BROWSER": "off", "MINIO_CALLHOME_ENABLE": "off", "MC_UPDATE": "off",
		"MINIO_ROOT_USER": "owner", "MINIO_ROOT_PASSWORD": "owners-secret", "MC_HOST_here": "http://owner:owners-secret@" + address} {
		t.Setenv(name, value)
	}
	r.start("minio server --quiet --address %s s3", address)
	r.await("minio", func() bool {
		response, err := http.Head("http://" + address + "/minio/health/cluster")
		return err == nil && response.StatusCode == http.StatusOK
	})
	r.run("mc mb --with-lock here/pot")
	for i, block := range regexp.MustCompile("(?s)```json\n(.*?)```").FindAllStringSubmatch(string(guide), 2) {
		user := []bucket.Credentials{reader, keys}[i]
		policy := strings.NewReplacer("archive", "pot", "colony", "写真+a").Replace(block[1])
		r.must(os.WriteFile("policy", []byte(policy), 0o600))
		r.run("mc admin user add here %s %s", user.AccessKey, user.SecretKey)
		r.run("mc admin policy create here %s policy", user.AccessKey)
		r.run("mc admin policy attach here %s --user %[1]s", user.AccessKey)
	}
	return r, bucket.New(bucket.Location{Bucket: "pot", Prefix: "写真+a/", Endpoint: "http://" + address}, keys, bucket.Options{})
}

func TestObjectLockOfOneVersion(t *testing.T) {
	r, c := minio(t)
	ctx := t.Context()
	r.run("mc mb here/plain")
	plain := bucket.New(bucket.Location{Bucket: "plain", Endpoint: c.Location().Endpoint}, bucket.Credentials{AccessKey: "owner", SecretKey: "owners-secret"}, bucket.Options{})
	for client, want := range map[*bucket.Client]bool{c: true, plain: false} {
		if enabled, asked, err := client.ObjectLock(ctx); enabled != want || asked.Mode != "" || err != nil {
			t.Fatal(enabled, asked, err)
		}
	}
	const count, versions = 350, 3 // a page ends amid a key
	for i := range count * versions {
		_, err := c.Put(ctx, fmt.Sprint("a key ", i/versions), make([]byte, i%versions))
		r.must(err)
	}
	all := buckettest.Histories(t, c)
	for i := range count {
		if h := all[fmt.Sprint("a key ", i)]; len(h) != versions || h[0].Size != versions-1 {
			t.Fatalf("key %d: %+v", i, h)
		}
	}
	v := all["a key 0"][1]
	lock := bucket.Lock{Mode: bucket.Compliance, Until: time.Now().Add(10 * time.Second).Truncate(time.Second)}
	for range 2 {
		lock.Until = lock.Until.Add(time.Second)
		r.must(c.Retain(ctx, v, lock))
	}
	if got, err := c.LockOf(ctx, v); err != nil || !got.Until.Equal(lock.Until) {
		t.Error(got, err)
	}
	if err := c.DeleteVersion(ctx, v); !errors.Is(err, bucket.ErrLocked) {
		t.Error(err)
	}
	r.await("the lock ends", func() bool { return c.DeleteVersion(ctx, v) == nil })
}

// MinIO has no such limit for the lock that comes with an upload.
func TestObjectLockPolicyLimitsRenewals(t *testing.T) {
	r, c := minio(t)
	ctx := t.Context()
	for days, allowed := range map[int]bool{59: true, 3650: false} {
		key := fmt.Sprint(days)
		_, err := c.Put(ctx, key, nil)
		r.must(err)
		h, err := c.History(ctx, key)
		r.must(err)
		err = c.Retain(ctx, h[0], bucket.Lock{Mode: bucket.Compliance, Until: time.Now().AddDate(0, 0, days)})
		if (err == nil) != allowed {
			t.Errorf("%d days: %v", days, err)
		}
	}
}

func (r *rig) awaitLocked(m *localcluster.Machine) {
	r.Helper()
	r.await("a current far copy that is locked", func() bool {
		var s api.Status
		out, _ := r.try("honeyant status --json --dir %s", m.Dir)
		if json.Unmarshal([]byte(out), &s) != nil || len(s.Far) == 0 || s.Buckets[0].Lock == nil {
			return false
		}
		lag := s.Far[0].LagSeconds
		return lag != nil && *lag == 0 && time.Until(s.Buckets[0].Lock.Until) > 8*24*time.Hour
	})
}

func TestObjectLockOutlivesTheColonysKey(t *testing.T) {
	r, direct := minio(t)
	r.run("mc retention set --default compliance 1d here/pot")
	url := fmt.Sprintf("%s --endpoint %s", direct.Location(), direct.Location().Endpoint)
	all := r.colony(1, 2, "96MiB")
	first := all[0]
	r.Log(r.run("honeyant store add %s --dir %s", url, first.Dir))
	files := map[string][]byte{"/large": random(fileSize), "/small": random(10_000), "/other": random(10_000)}
	for name, data := range files {
		r.must(writeSynced(first.Mount+name, data))
	}
	first.OK("policy", "set", first.Mount, "far=pot")
	r.awaitLocked(first)
	r.must(os.WriteFile("key", []byte(r.run("honeyant store key --dir %s", first.Dir)), 0o600))
	at := time.Now().Add(time.Second)
	<-time.After(3 * time.Second)
	for name := range files {
		r.must(writeSynced(first.Mount+name, random(10_000)))
	}
	r.awaitLocked(first)
	first.Kill()

	for i, user := range []bucket.Credentials{reader, keys} {
		buckettest.Spoil(t, direct, user == reader)
		t.Setenv("AWS_ACCESS_KEY_ID", user.AccessKey)
		t.Setenv("AWS_SECRET_ACCESS_KEY", user.SecretKey)
		m := all[1+i]
		restore := fmt.Sprintf("honeyant backup restore --from %s --recovery-key @key --yes --dir %s %s", url, m.Dir, strings.Join(m.Place(), " "))
		_, err := r.try("%s", restore)
		if !strings.Contains(fmt.Sprint(err), "--at") {
			t.Fatalf("without a time: %v", err)
		}
		if list := r.run("honeyant backup find --from %s --recovery-key @key", url); !strings.Contains(list, "read and good") {
			t.Errorf("the wiped bucket lists %s", list)
		}
		r.Log(err, r.run("%s --at %s", restore, at.Format(time.RFC3339)))
		m.Start()
		r.mount(m)
		for name, want := range files {
			if got, err := os.ReadFile(m.Mount + name); err != nil || !bytes.Equal(got, want) {
				t.Errorf("%s: %d bytes, %v", name, len(got), err)
			}
		}
		if user == reader {
			r.awaitOutput("only reads", "honeyant status --dir "+m.Dir)
		} else {
			m.OK("backup", "now") // the drill wants one on the new machine too
			r.awaitLocked(m)
			r.Log(r.run("honeyant backup verify --dir %s", m.Dir))
		}
		status, _ := r.try("honeyant status --dir %s", m.Dir)
		r.Log(status, r.run("honeyant fsck --dir %s", m.Dir))
		m.Kill()
	}
}
