// Package buckettest is an S3 server in memory, with faults, for tests. As an http.RoundTripper it
// needs no socket and works in fake time.
package buckettest

import (
	"bytes"
	"crypto/md5"
	"encoding/base64"
	"encoding/xml"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/honeyant/honeyant/storage/bucket"
)

// Name is the server's only bucket. Endpoint is its address as a RoundTripper; nothing dials it.
const (
	Name     = "test"
	Endpoint = "http://127.0.0.1:0"
)

// Credentials are what the server accepts. It checks the access key, not the signature.
var Credentials = bucket.Credentials{AccessKey: "test-access-key", SecretKey: "test-secret-key"}

// Reader is a key that may only read and list.
var Reader = bucket.Credentials{AccessKey: "test-reader-key", SecretKey: "test-reader-secret"}

func signedBy(r *http.Request, c bucket.Credentials) bool {
	return strings.Contains(r.Header.Get("Authorization"), "Credential="+c.AccessKey+"/")
}

// Server holds one bucket. Its keys include any prefix.
type Server struct {
	*Faults
	mu      sync.Mutex
	objects map[string]object

	versions    map[string][]*version // newest first; nil without Object Lock
	retention   bucket.Retention
	lastVersion int
	renewals    int

	provider atomic.Pointer[Provider]
	hidden   atomic.Int64
	ahead    atomic.Int64 // see ShiftClock
}

type object struct {
	data     []byte
	etag     string
	modified time.Time
}

// New returns a server with an empty bucket.
func New() *Server {
	os.Setenv("AWS_EC2_METADATA_DISABLED", "true") // no test may reach for an instance's role
	s := &Server{objects: map[string]object{}}
	s.Faults = WithFaults(http.HandlerFunc(s.play))
	return s
}

// Client returns a client that reaches the server without a socket. A prefix ends with a slash.
func (s *Server) Client(prefix string) *bucket.Client {
	return bucket.New(bucket.Location{Bucket: Name, Prefix: prefix, Endpoint: Endpoint}, Credentials, bucket.Options{Transport: s})
}

// Listen serves on a loopback port until the test ends, and returns the endpoint.
func (f *Faults) Listen(t testing.TB) string {
	web := httptest.NewServer(f)
	t.Cleanup(web.Close)
	return web.URL
}

// Put stores an object directly.
func (s *Server) Put(key string, data []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.objects[key] = object{bytes.Clone(data), etagOf(data), s.now().Truncate(time.Second)}
}

func etagOf(data []byte) string { return fmt.Sprintf(`"%x"`, md5.Sum(data)) }

// Get returns a copy of an object.
func (s *Server) Get(key string) ([]byte, bool) {
	o, ok := s.object(key)
	return bytes.Clone(o.data), ok
}

func (s *Server) object(key string) (object, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	o, ok := s.objects[key]
	return o, ok
}

// Delete removes an object directly.
func (s *Server) Delete(key string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.objects, key)
}

// Keys returns the sorted keys that begin with prefix.
func (s *Server) Keys(prefix string) []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.objects)), func(key string) bool { return !strings.HasPrefix(key, prefix) })
}

func refuse(w http.ResponseWriter, status int, code string) {
	Answer{Status: status, Code: code}.write(w)
}

func (a Answer) write(w http.ResponseWriter) {
	type Error struct{ Code, Message string }
	w.WriteHeader(a.Status)
	xml.NewEncoder(w).Encode(Error{a.Code, a.Message})
}

func split(r *http.Request) (name, key string) {
	name, key, _ = strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
	return name, key
}

func (s *Server) serve(w http.ResponseWriter, r *http.Request) {
	name, key := split(r)
	o, exists := s.object(key)
	switch {
	case signedBy(r, Reader) && r.Method != http.MethodGet && r.Method != http.MethodHead:
		refuse(w, http.StatusForbidden, "AccessDenied")
	case !signedBy(r, Credentials) && !signedBy(r, Reader):
		refuse(w, http.StatusForbidden, "InvalidAccessKeyId")
	case name != Name:
		refuse(w, http.StatusNotFound, "NoSuchBucket")
	case s.serveVersions(w, r):
	case key == "":
		s.list(w, r.URL.Query())
	case r.Method == http.MethodPut:
		data, err := io.ReadAll(r.Body)
		sum := md5.Sum(data)
		if want := r.Header.Get("Content-MD5"); err != nil || want != "" && want != base64.StdEncoding.EncodeToString(sum[:]) {
			refuse(w, http.StatusBadRequest, "BadDigest")
			return
		}
		s.Put(key, data)
		w.Header().Set("ETag", fmt.Sprintf(`"%x"`, sum))
	case r.Method == http.MethodDelete:
		s.Delete(key)
		w.WriteHeader(http.StatusNoContent)
	case !exists:
		refuse(w, http.StatusNotFound, "NoSuchKey")
	default:
		w.Header().Set("ETag", o.etag)
		http.ServeContent(w, r, "", o.modified, bytes.NewReader(o.data))
	}
}

func (s *Server) list(w http.ResponseWriter, q url.Values) {
	type content struct {
		Key, ETag    string
		Size         int
		LastModified time.Time
	}
	type common struct{ Prefix string }
	type ListBucketResult struct {
		Name, EncodingType, NextContinuationToken string
		IsTruncated                               bool
		Contents                                  []content
		CommonPrefixes                            []common
	}
	out := ListBucketResult{Name: Name, EncodingType: "url"}
	prefix, delimiter := q.Get("prefix"), q.Get("delimiter")
	limit, _ := strconv.Atoi(q.Get("max-keys"))
	last, _ := url.QueryUnescape(q.Get("continuation-token"))
	if s.playing().EmptyPages && last == "" {
		out.IsTruncated, out.NextContinuationToken = true, "%01" // sorts before all keys
		xml.NewEncoder(w).Encode(out)
		return
	}
	for _, key := range s.Keys(prefix) {
		entry, grouped := key, false
		if dir, _, ok := strings.Cut(key[len(prefix):], delimiter); ok && delimiter != "" {
			entry, grouped = prefix+dir+delimiter, true
		}
		if key <= q.Get("start-after") || entry <= last {
			continue
		}
		if len(out.Contents)+len(out.CommonPrefixes) == limit {
			out.IsTruncated, out.NextContinuationToken = true, url.QueryEscape(last)
			break
		}
		if last = entry; grouped {
			out.CommonPrefixes = append(out.CommonPrefixes, common{url.QueryEscape(entry)})
		} else if o, ok := s.object(key); ok {
			out.Contents = append(out.Contents, content{url.QueryEscape(key), o.etag, len(o.data), o.modified})
		}
	}
	xml.NewEncoder(w).Encode(out)
}
