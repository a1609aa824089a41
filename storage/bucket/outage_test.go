package bucket_test

import (
	"errors"
	"net/http"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/storage/bucket"
	"github.com/honeyant/honeyant/storage/bucket/buckettest"
)

func waitingClient(s *buckettest.Server, told *int) *bucket.Client {
	return bucket.New(s.Client("").Location(), buckettest.Credentials, bucket.Options{Transport: s, Waiting: new(func(error) { *told++ })})
}

func TestRetryAfterIsHeeded(t *testing.T) {
	against(t, buckettest.Provider{}, func(t *testing.T, s *buckettest.Server, plain *bucket.Client) {
		var told int
		waiting := waitingClient(s, &told)
		for _, c := range []struct {
			client      *bucket.Client
			header      string
			least, most time.Duration
		}{
			{waiting, time.Now().Add(time.Minute).UTC().Format(http.TimeFormat), time.Minute, time.Minute},
			{waiting, "90", 90 * time.Second, 90 * time.Second},
			{waiting, "4000000000", bucket.OutageDeadline, bucket.OutageDeadline},
			{waiting, "-1", 0, time.Second},
			{waiting, "soon", 0, time.Second},
			{plain, "4", 4 * time.Second, 4 * time.Second},
			{plain, "90", 5 * time.Second, 5 * time.Second},
		} {
			s.FailNext(1, buckettest.Fault{SlowDown: true, RetryAfter: c.header})
			began := time.Now()
			_, err := c.client.Head(t.Context(), "k")
			if took := time.Since(began); err != nil || took < c.least || took > c.most {
				t.Errorf("%q: %v after %v", c.header, err, took)
			}
		}
		if told != 3 {
			t.Errorf("told of %d long pauses", told)
		}
	})
}

func TestWaitingClientOutlastsAnOutage(t *testing.T) {
	against(t, buckettest.Provider{Proxy404: true}, func(t *testing.T, s *buckettest.Server, _ *bucket.Client) {
		var told int
		c := waitingClient(s, &told)
		if _, err := c.List(t.Context(), bucket.Query{}); !errors.Is(err, honeyant.Unavailable) || s.Requests() != 5 || told > 0 {
			t.Errorf("a wrong address: %v after %d requests", err, s.Requests())
		}
		s.Play(buckettest.Provider{})
		_, err := c.Head(t.Context(), "k")
		succeed(t, err)
		for outage, lasts := range map[time.Duration]bool{9 * time.Minute: true, time.Hour: false} {
			began, before := time.Now(), s.Requests()
			s.Inject(func(string, string) buckettest.Fault { return buckettest.Fault{Cut: time.Since(began) < outage} })
			_, err := c.WithGaps(nil).Head(t.Context(), "k")
			if (err == nil) != lasts || time.Since(began) > bucket.OutageDeadline || s.Requests()-before > 100 || told == 0 {
				t.Errorf("%v: %v after %v and %d requests", outage, err, time.Since(began), s.Requests()-before)
			}
		}
	})
}
