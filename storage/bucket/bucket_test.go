package bucket_test

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/storage/bucket"
	"github.com/honeyant/honeyant/storage/bucket/buckettest"
)

func TestParse(t *testing.T) {
	for in, want := range map[[2]string]bucket.Location{
		{"s3://abc", ""}: {Bucket: "abc", Region: "us-east-1"},
		{"S3://abc/写真/a%20/", "s3.eu-central-003.backblazeb2.com/"}: {Bucket: "abc", Prefix: "写真/a%20/", Endpoint: "https://s3.eu-central-003.backblazeb2.com", Region: "eu-central-003"},
	} {
		if got, err := bucket.Parse(in[0], in[1], ""); got != want {
			t.Errorf("%q: %#v, %v", in, got, err)
		}
	}
	for _, in := range [][2]string{{"abc"}, {"s3://"}, {"s3://host:9000/abc"}, {"s3://abc/a/../b"}, {"s3://abc/a\nb"},
		{"s3://id:hunter2/x@abc"}, {"s3://abc", "id:hunter2@host"}, {"s3://abc", "ftp://host"}, {"s3://abc", "host/abc"}} {
		if _, err := bucket.Parse(in[0], in[1], ""); !errors.Is(err, honeyant.Invalid) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%q: %v", in, err)
		}
	}
}

func TestServerWithoutTLSGetsAdvice(t *testing.T) {
	web := httptest.NewServer(http.NotFoundHandler())
	defer web.Close()
	l, err := bucket.Parse("s3://abc", strings.TrimPrefix(web.URL, "http://"), "")
	if err != nil {
		t.Fatal(err)
	}
	c := bucket.New(l, buckettest.Credentials, bucket.Options{})
	defer c.Close()
	if _, err := c.Head(t.Context(), "key"); err == nil || !strings.Contains(err.Error(), "--endpoint "+web.URL) {
		t.Errorf("got %v", err)
	}
}

func TestLoadProfile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "credentials")
	if err := os.WriteFile(file, []byte("[b2]\r\naws_access_key_id = id\r\naws_secret_access_key = in-file\r\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for key, value := range map[string]string{"EC2_METADATA_DISABLED": "true", "SHARED_CREDENTIALS_FILE": file, "CONFIG_FILE": file + ".none",
		"PROFILE": "", "ACCESS_KEY_ID": "id", "SECRET_ACCESS_KEY": "in-env\n", "SESSION_TOKEN": ""} {
		t.Setenv("AWS_"+key, value)
	}
	for name, want := range map[string]string{"": "in-env", "b2": "in-file"} {
		p, err := bucket.LoadProfile(t.Context(), name)
		if p.Credentials.SecretKey != want || strings.Contains(fmt.Sprintf("%v %#v", p, p), want) {
			t.Errorf("profile %q: %#v, %v", name, p, err)
		}
	}
	if _, err := bucket.LoadProfile(t.Context(), "typo"); !errors.Is(err, honeyant.Invalid) {
		t.Errorf("an unknown profile: %v", err)
	}
}

func TestTransientFaultsAreRetried(t *testing.T) {
	for _, fault := range []buckettest.Fault{{SlowDown: true}, {Cut: true}, {Delay: time.Hour}} {
		synctest.Test(t, func(t *testing.T) {
			s, data, got := buckettest.New(), make([]byte, 1000), make([]byte, 2000)
			rand.Read(data)
			c := s.Client("p/")
			s.FailNext(2, fault)
			o, err := c.Put(t.Context(), "k", data)
			if err != nil {
				t.Fatalf("%+v: %v", fault, err)
			}
			s.FailNext(2, fault)
			if n, err := c.ReadAt(t.Context(), "k", o.ETag, got, 100); err != nil || !bytes.Equal(got[:n], data[100:]) {
				t.Errorf("%+v: %d bytes, %v", fault, n, err)
			}
			if u := c.Usage(); u != (bucket.Usage{Writes: 3, Reads: 3, Uploaded: 3000, Downloaded: 900}) {
				t.Errorf("%+v: %+v", fault, u)
			}
			s.FailNext(100, fault)
			if _, err := c.ReadAt(t.Context(), "k", "", got, 0); !errors.Is(err, honeyant.Unavailable) {
				t.Errorf("%+v for good: %v", fault, err)
			}
		})
	}
}

func TestErrorKinds(t *testing.T) {
	s := buckettest.New()
	s.Put("k", []byte("abc"))
	endpoint := s.Listen(t)
	read := func(name string, keys bucket.Credentials, key, etag string, offset int64) error {
		c := bucket.New(bucket.Location{Bucket: name, Endpoint: endpoint}, keys, bucket.Options{})
		defer c.Close()
		_, err := c.ReadAt(t.Context(), key, etag, make([]byte, 3), offset)
		return err
	}
	for want, err := range map[error]error{
		nil:                 read("test", buckettest.Credentials, "k", "", 3),
		honeyant.NotExist:   read("test", buckettest.Credentials, "other", "", 0),
		honeyant.Stale:      read("test", buckettest.Credentials, "k", "old", 0),
		honeyant.Invalid:    read("other", buckettest.Credentials, "k", "", 0),
		honeyant.Permission: read("test", bucket.Credentials{}, "k", "", 0),
	} {
		if !errors.Is(err, want) {
			t.Errorf("got %v, want %v", err, want)
		}
	}
}

func TestListPagesThroughOddKeys(t *testing.T) {
	c := buckettest.New().Client("p q/")
	for _, key := range []string{"a +%41?#\x01", "d/1", "d/2", "gone", "写真"} {
		if _, err := c.Put(t.Context(), key, nil); err != nil {
			t.Fatal(err)
		}
	}
	if err := c.Delete(t.Context(), "gone"); err != nil {
		t.Fatal(err)
	}
	var got []string
	for q := (bucket.Query{Delimiter: "/", Limit: 1}); ; {
		page, err := c.List(t.Context(), q)
		if err != nil {
			t.Fatal(err)
		}
		for _, o := range page.Objects {
			if head, err := c.Head(t.Context(), o.Key); head != o {
				t.Errorf("listed %+v, but Head returns %+v, %v", o, head, err)
			}
			got = append(got, o.Key)
		}
		got = append(got, page.Prefixes...)
		if q.Token = page.Next; q.Token == "" {
			break
		}
	}
	if !slices.Equal(got, []string{"a +%41?#\x01", "d/", "写真"}) {
		t.Errorf("listed %q", got)
	}
}
