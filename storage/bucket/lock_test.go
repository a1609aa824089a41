package bucket_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/storage/bucket"
	"github.com/honeyant/honeyant/storage/bucket/buckettest"
)

func succeed(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// contents lists a bucket in small pages, and reads each object.
func contents(t *testing.T, c *bucket.Client) (text string) {
	t.Helper()
	for q := (bucket.Query{Limit: 2}); ; {
		page, err := c.List(t.Context(), q)
		succeed(t, err)
		for _, o := range page.Objects {
			data := make([]byte, o.Size)
			_, err := c.ReadAt(t.Context(), o.Key, o.ETag, data, 0)
			succeed(t, err)
			if head, err := c.Head(t.Context(), o.Key); err != nil || head.ETag != o.ETag {
				t.Errorf("%+v is %+v: %v", o, head, err)
			}
			text += fmt.Sprintf("%s=%s;", o.Key, data)
		}
		if q.Token = page.Next; q.Token == "" {
			return text
		}
	}
}

func TestGapsHideUploadsAndDeletions(t *testing.T) {
	against(t, buckettest.Provider{}, func(t *testing.T, s *buckettest.Server, _ *bucket.Client) {
		s.EnableLock(bucket.Retention{Mode: bucket.Compliance, Days: 1})
		c := s.Client("a +é/")
		put := func(data string, keys ...string) {
			for _, key := range keys {
				_, err := c.Put(t.Context(), key, []byte(data))
				succeed(t, err)
			}
		}
		put("old", "deleted", "gone", "same", "written")
		succeed(t, c.Delete(t.Context(), "gone"))
		gap := bucket.Gap{After: time.Now()}
		<-time.After(time.Second)
		for range 40 {
			put("false", "written", "new")
		}
		succeed(t, c.Delete(t.Context(), "deleted"))
		open := c.WithGaps(bucket.Gaps{gap})
		gap.Until = time.Now()
		closed := c.WithGaps(bucket.Gaps{gap})
		const old = "deleted=old;same=old;written=old;"
		if got := contents(t, closed); got != old {
			t.Error(got)
		}
		<-time.After(time.Second)
		put("later", "written")
		succeed(t, closed.Delete(t.Context(), "deleted"))
		if got := contents(t, open); got != old {
			t.Error(got)
		}
		if got := contents(t, closed); got != "same=old;written=later;" {
			t.Error(got)
		}
		for _, key := range []string{"deleted", "gone", "new", "never"} {
			if _, err := closed.Head(t.Context(), key); !errors.Is(err, honeyant.NotExist) {
				t.Errorf("%s: %v", key, err)
			}
		}
	})
}

func TestObjectLockAtAmazonAndBehindAProxy(t *testing.T) {
	against(t, buckettest.Provider{}, func(t *testing.T, s *buckettest.Server, _ *bucket.Client) {
		c := bucket.New(bucket.Location{Bucket: buckettest.Name}, buckettest.Credentials, bucket.Options{Transport: s})
		if enabled, _, err := c.ObjectLock(t.Context()); enabled || err != nil {
			t.Error(enabled, err)
		}
		want := bucket.Retention{Mode: bucket.Governance, Days: 3}
		s.EnableLock(want)
		if enabled, got, err := c.ObjectLock(t.Context()); !enabled || got != want || err != nil {
			t.Error(enabled, got, err)
		}
		s.Play(buckettest.Provider{Proxy404: true})
		if _, _, err := c.ObjectLock(t.Context()); !errors.Is(err, honeyant.Unavailable) {
			t.Error(err)
		}
	})
}

func TestBucketLockIsNamed(t *testing.T) {
	against(t, buckettest.Provider{BucketLock: time.Hour}, func(t *testing.T, _ *buckettest.Server, c *bucket.Client) {
		_, put := c.Put(t.Context(), "k", nil)
		for _, err := range []error{put, c.Delete(t.Context(), "k")} {
			if !errors.Is(err, bucket.ErrLocked) || !strings.Contains(err.Error(), "ObjectLockedByBucketPolicy") {
				t.Error(err)
			}
		}
		for range 2 {
			succeed(t, c.Probe(t.Context(), "probe"))
		}
	})
}
