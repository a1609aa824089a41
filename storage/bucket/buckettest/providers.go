package buckettest

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/pem"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

// Provider is how a server differs from plain S3. The zero value is not at all.
type Provider struct {
	Versions         bool   // a deletion without a version only hides the object, as at Backblaze
	KeepsVersions    bool   // the key may not delete a version
	RewritesEncoding bool   // a signature over Accept-Encoding fails, as at Google
	Unpacks          bool   // objects named *.gz have Content-Encoding: gzip, and are unpacked
	Proxy404         bool   // a proxy answers in the server's place
	IPv6Only         bool   // of Amazon's host names, only the dual-stack ones can be reached
	Archived         bool   // objects cannot be downloaded
	Full             Answer // to each upload, if it is set
	Capped           Answer // to each download, if it is set

	BucketLock  time.Duration // younger objects cannot be deleted or overwritten, as at Cloudflare
	NoRetention bool          // the key may not set locks
	Redates     bool          // setting a lock gives the version the present time, as at Ceph 16
	EmptyPages  bool          // each listing begins with an empty page
}

// Answer is a refusal.
type Answer struct {
	Status        int
	Code, Message string
}

// Play sets the server's behaviour.
func (s *Server) Play(p Provider) { s.provider.Store(&p) }

func (s *Server) playing() Provider {
	if p := s.provider.Load(); p != nil {
		return *p
	}
	return Provider{}
}

// Hidden returns the number of deleted objects whose versions are still stored.
func (s *Server) Hidden() int { return int(s.hidden.Load()) }

// RoundTrip implements http.RoundTripper. It also accepts Amazon's host names.
func (s *Server) RoundTrip(r *http.Request) (*http.Response, error) {
	if name, host, ok := strings.Cut(r.URL.Host, ".s3."); ok {
		if s.playing().IPv6Only && !strings.HasPrefix(host, "dualstack.") {
			return nil, &net.OpError{Op: "dial", Net: "tcp", Err: syscall.ENETUNREACH}
		}
		r = r.Clone(r.Context())
		r.URL.Path = "/" + name + r.URL.Path
	}
	return s.Faults.RoundTrip(r)
}

// play answers a request if the provider does that differently, and otherwise passes it on.
func (s *Server) play(w http.ResponseWriter, r *http.Request) {
	p := s.playing()
	if p.Proxy404 {
		http.NotFound(w, r)
		return
	}
	w.Header().Set("X-Amz-Request-Id", "1")
	w.Header().Set("Date", s.now().Format(http.TimeFormat))
	_, key := split(r)
	o, exists := s.object(key)
	reads, deletes := exists && (r.Method == http.MethodGet || r.Method == http.MethodHead), r.Method == http.MethodDelete
	if p.Versions && reads {
		w.Header().Set("X-Amz-Version-Id", strings.Trim(o.etag, `"`))
	}
	switch version := r.URL.Query().Get("versionId"); {
	case p.RewritesEncoding && strings.Contains(r.Header.Get("Authorization"), "accept-encoding"):
		refuse(w, http.StatusForbidden, "SignatureDoesNotMatch")
	case p.BucketLock > 0 && exists && !reads && s.now().Sub(o.modified) < p.BucketLock:
		refuse(w, http.StatusConflict, "ObjectLockedByBucketPolicy")
	case p.NoRetention && (r.URL.Query().Has("retention") || r.Header.Get("X-Amz-Object-Lock-Mode") != ""):
		refuse(w, http.StatusForbidden, "AccessDenied")
	case p.Full.Status != 0 && r.Method == http.MethodPut:
		p.Full.write(w)
	case p.Capped.Status != 0 && reads:
		p.Capped.write(w)
	case p.Archived && reads && r.Method == http.MethodGet:
		refuse(w, http.StatusForbidden, "InvalidObjectState")
	case p.Unpacks && reads && strings.HasSuffix(key, ".gz"):
		s.serveEncoded(w, r, o)
	case deletes && version != "" && p.KeepsVersions:
		refuse(w, http.StatusForbidden, "AccessDenied")
	case deletes && p.Versions && version != "" && version != strings.Trim(o.etag, `"`):
		refuse(w, http.StatusNotFound, "NoSuchVersion")
	case deletes && version == "" && p.Versions:
		s.hidden.Add(1)
		w.Header().Set("X-Amz-Delete-Marker", "true")
		fallthrough
	default:
		s.serve(w, r)
	}
}

// serveEncoded gives the stored bytes only to a client that accepts gzip. Others get the unpacked
// ones, whole and without a length.
func (s *Server) serveEncoded(w http.ResponseWriter, r *http.Request, o object) {
	if strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") {
		w.Header().Set("Content-Encoding", "gzip")
		w.Header().Set("Content-Length", strconv.Itoa(len(o.data)))
		s.serve(w, r)
		return
	}
	w.Header().Set("ETag", "W/"+o.etag)
	if unpacked, err := gzip.NewReader(bytes.NewReader(o.data)); err == nil && r.Method == http.MethodGet {
		io.Copy(w, unpacked)
	}
}

// ListenTLS is Listen with TLS, HTTP/2 on offer, and a certificate that the process trusts if it
// has verified no other yet. After lose, the connections that were open never answer again.
func (s *Server) ListenTLS(t testing.TB) (endpoint string, lose func()) {
	type born struct{}
	var losses atomic.Int64
	web := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Context().Value(born{}) != losses.Load() {
			<-r.Context().Done()
			return
		}
		s.ServeHTTP(w, r)
	}))
	web.Config.ConnContext = func(ctx context.Context, _ net.Conn) context.Context {
		return context.WithValue(ctx, born{}, losses.Load())
	}
	web.EnableHTTP2 = true
	web.StartTLS()
	t.Cleanup(web.Close)
	roots := filepath.Join(t.TempDir(), "roots.pem")
	if err := os.WriteFile(roots, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: web.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("SSL_CERT_FILE", roots)
	return web.URL, func() { losses.Add(1) }
}
