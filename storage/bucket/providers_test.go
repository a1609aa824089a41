package bucket_test

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/storage/bucket"
	"github.com/honeyant/honeyant/storage/bucket/buckettest"
)

// against runs a test in fake time against a provider that holds the object "k".
func against(t *testing.T, p buckettest.Provider, test func(*testing.T, *buckettest.Server, *bucket.Client)) {
	synctest.Test(t, func(t *testing.T) {
		s := buckettest.New()
		s.Put("k", []byte("abc"))
		s.Play(p)
		test(t, s, s.Client(""))
	})
}

func TestDeleteFreesVersions(t *testing.T) {
	for p, hidden := range map[buckettest.Provider]int{{}: 0, {Versions: true}: 0, {Versions: true, KeepsVersions: true}: 1} {
		against(t, p, func(t *testing.T, s *buckettest.Server, c *bucket.Client) {
			var hides atomic.Bool
			c = bucket.New(c.Location(), buckettest.Credentials, bucket.Options{Transport: s, Hides: &hides})
			err := errors.Join(c.Delete(t.Context(), "k"), c.Delete(t.Context(), "k"))
			if err != nil || len(s.Keys("")) != 0 || s.Hidden() != hidden || hides.Load() != (hidden > 0) {
				t.Errorf("%+v: %q, %d hidden, told %v, %v", p, s.Keys(""), s.Hidden(), hides.Load(), err)
			}
		})
	}
}

func TestEncodingIsNotSigned(t *testing.T) {
	against(t, buckettest.Provider{RewritesEncoding: true}, func(t *testing.T, _ *buckettest.Server, c *bucket.Client) {
		if err := c.Probe(t.Context(), "probe"); err != nil {
			t.Error(err)
		}
	})
}

func TestEncodedObjectReadsAsStored(t *testing.T) {
	var stored bytes.Buffer
	w := gzip.NewWriter(&stored)
	w.Write([]byte(strings.Repeat(rand.Text(), 100)))
	w.Close()
	s := buckettest.New()
	s.Put("page.gz", stored.Bytes())
	s.Play(buckettest.Provider{Unpacks: true})
	c := bucket.New(bucket.Location{Bucket: buckettest.Name, Endpoint: s.Listen(t)}, buckettest.Credentials, bucket.Options{})
	defer c.Close()
	o, err := c.Head(t.Context(), "page.gz")
	if err != nil || o.Size != int64(stored.Len()) {
		t.Fatalf("%+v, %v", o, err)
	}
	for _, offset := range []int{0, 20} {
		got := make([]byte, 1000)
		if n, err := c.ReadAt(t.Context(), "page.gz", o.ETag, got, int64(offset)); err != nil || !bytes.Equal(got[:n], stored.Bytes()[offset:]) {
			t.Errorf("at %d: %q, %v", offset, got[:n], err)
		}
	}
}

func TestProxy404IsNoMissingObject(t *testing.T) {
	against(t, buckettest.Provider{Proxy404: true}, func(t *testing.T, _ *buckettest.Server, c *bucket.Client) {
		_, head := c.Head(t.Context(), "k")
		_, read := c.ReadAt(t.Context(), "k", "", make([]byte, 1), 0)
		_, list := c.List(t.Context(), bucket.Query{})
		for i, err := range []error{head, read, list, c.Delete(t.Context(), "k")} {
			if honeyant.KindOf(err) != honeyant.Unavailable {
				t.Errorf("call %d: %v", i, err)
			}
		}
	})
}

func TestRefusalsQuoteTheServer(t *testing.T) {
	for _, full := range []buckettest.Answer{
		{Status: 403, Code: "AccessDenied", Message: "Forbidden: Bucket size quota is reached"}, // Garage
		{Status: 403, Code: "AccessDenied", Message: "storage cap exceeded"},                    // Backblaze
		{Status: 400, Code: "XMinioAdminBucketQuotaExceeded", Message: "Bucket quota exceeded"},
		{Status: 507, Code: "InsufficientStorage", Message: "no room"},
	} {
		against(t, buckettest.Provider{Full: full}, func(t *testing.T, _ *buckettest.Server, c *bucket.Client) {
			if _, err := c.Put(t.Context(), "k", nil); !errors.Is(err, honeyant.NoSpace) || !strings.Contains(err.Error(), full.Message) {
				t.Error(err)
			}
		})
	}
	capped := buckettest.Answer{Status: 403, Code: "AccessDenied", Message: "download cap exceeded\nfor " + buckettest.Credentials.AccessKey}
	against(t, buckettest.Provider{Capped: capped}, func(t *testing.T, _ *buckettest.Server, c *bucket.Client) {
		_, err := c.Head(t.Context(), "k")
		if text := fmt.Sprint(err); !strings.Contains(text, "cap exceeded for") || strings.Contains(text, "key") {
			t.Error(text)
		}
	})
}

func TestAmazonOverIPv6(t *testing.T) {
	against(t, buckettest.Provider{IPv6Only: true}, func(t *testing.T, s *buckettest.Server, _ *bucket.Client) {
		c := bucket.New(bucket.Location{Bucket: buckettest.Name, Region: "eu-central-1"}, buckettest.Credentials, bucket.Options{Transport: s})
		if err := c.Probe(t.Context(), "probe"); err != nil {
			t.Error(err)
		}
	})
	if l, _ := bucket.Parse("s3://abc", "s3.dualstack.eu-west-1.amazonaws.com", ""); l.Region != "eu-west-1" {
		t.Errorf("%#v", l)
	}
}

// bucketInHost is a server whose host name selects the bucket, so that a path begins with the key.
type bucketInHost struct{ *buckettest.Server }

func (s bucketInHost) RoundTrip(r *http.Request) (*http.Response, error) {
	r.URL.Path = "/" + buckettest.Name + r.URL.Path
	return s.Server.RoundTrip(r)
}

func TestEndpointThatNamesTheBucket(t *testing.T) {
	s := buckettest.New()
	c := bucket.New(s.Client("").Location(), buckettest.Credentials, bucket.Options{Transport: bucketInHost{s}})
	if _, err := c.List(t.Context(), bucket.Query{}); !errors.Is(err, honeyant.Invalid) || !strings.Contains(err.Error(), "--endpoint") {
		t.Error(err)
	}
}

func TestLostConnectionIsNotReused(t *testing.T) {
	s := buckettest.New()
	endpoint, lose := s.ListenTLS(t)
	c := bucket.New(bucket.Location{Bucket: buckettest.Name, Endpoint: endpoint}, buckettest.Credentials, bucket.Options{})
	defer c.Close()
	list := func(patience time.Duration) error {
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		defer cancel()
		_, err := c.List(ctx, bucket.Query{})
		return err
	}
	if err := list(time.Minute); err != nil {
		t.Fatal(err)
	}
	lose()
	_ = list(100 * time.Millisecond) // it meets the lost connection
	if err := list(time.Minute); err != nil {
		t.Error(err)
	}
}
