package s3

import (
	"errors"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	sdk "github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/smithy-go"

	"github.com/honeyant/honeyant/drive/served"
	"github.com/honeyant/honeyant/drive/users"
)

var bucket = new("pot")

// site is a server with one bucket, and the SDK as its client. With TMPDIR on a mount the tests run
// on a colony.
type site struct {
	*testing.T
	*sdk.Client
	dir, users string
	key        users.Key
	server     atomic.Pointer[Server]
	web        *httptest.Server
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func serve(t *testing.T) *site { return serveDir(t, t.TempDir()) }

func serveDir(t *testing.T, dir string) *site {
	s := &site{T: t, dir: dir, users: filepath.Join(t.TempDir(), "users")}
	s.key = must(users.AddS3Key(s.users, "anna", users.Scope{}))
	s.restart()
	s.web = httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, err := s.server.Load().ServeBucket(w, r, BucketInHost(r.Host, []string{"s3.test"})); err != nil {
			t.Logf("%s %s: %v", r.Method, r.URL, err)
		}
	}))
	t.Cleanup(s.web.Close)
	s.Client = sdk.New(sdk.Options{
		BaseEndpoint: &s.web.URL, UsePathStyle: true, Region: "anywhere", HTTPClient: s.web.Client(), RetryMaxAttempts: 1,
		Credentials:                credentials.NewStaticCredentialsProvider(s.key.ID, s.key.Secret, ""),
		RequestChecksumCalculation: aws.RequestChecksumCalculationWhenSupported,
		ResponseChecksumValidation: aws.ResponseChecksumValidationWhenSupported,
	})
	must(s.CreateBucket(t.Context(), &sdk.CreateBucketInput{Bucket: bucket}))
	return s
}

func (s *site) restart() { s.server.Store(New(served.New(s.dir), users.Open(s.users))) }

func input(key, content string) *sdk.PutObjectInput {
	return &sdk.PutObjectInput{Bucket: bucket, Key: &key, Body: strings.NewReader(content)}
}

func (s *site) put(key, content string) (etag *string) {
	return must(s.PutObject(s.Context(), input(key, content))).ETag
}

func (s *site) head(key string) *sdk.HeadObjectOutput {
	return must(s.HeadObject(s.Context(), &sdk.HeadObjectInput{Bucket: bucket, Key: &key}))
}

// get returns the content, or the error's code.
func (s *site) get(key string, in sdk.GetObjectInput) string {
	in.Bucket, in.Key = bucket, &key
	out, err := s.GetObject(s.Context(), &in)
	if err != nil {
		return code(out, err)
	}
	defer out.Body.Close()
	return string(must(io.ReadAll(out.Body)))
}

func (s *site) read(key string) string { return s.get(key, sdk.GetObjectInput{}) }

func code(_ any, err error) string {
	if e, ok := errors.AsType[smithy.APIError](err); ok {
		return e.ErrorCode()
	}
	if err != nil {
		return err.Error()
	}
	return "OK"
}

func (s *site) same(got, want string) {
	s.Helper()
	if got != want {
		s.Errorf("got %.300q, want %.300q", got, want)
	}
}

func (s *site) path(key string) string { return filepath.Join(s.dir, *bucket, key) }

// write makes a file as a program on a mount does.
func (s *site) write(key, content string) {
	must(0, os.MkdirAll(filepath.Dir(s.path(key)), 0o755))
	must(0, os.WriteFile(s.path(key), []byte(content), 0o644))
}

// tree names all that is in the bucket's directory.
func (s *site) tree() string {
	var names []string
	must(0, fs.WalkDir(os.DirFS(s.path("")), ".", func(name string, _ fs.DirEntry, err error) error {
		names = append(names, name)
		return err
	}))
	return strings.Join(names[1:], " ")
}
