// Package s3 serves a directory to S3 clients: each directory in it is a bucket, each file an
// object. doc/access/s3.md has the promises and limits.
//
// Request signatures, messages and error codes come from github.com/rclone/gofakes3. Its handlers
// are not used: they keep uploads in memory, skip trailers, and know only MD5 sums as ETags.
// All state is in files, so that any gateway of a colony can answer any request.
package s3

import (
	"crypto/rand"
	"io"
	"net/http"
	"net/url"
	"reflect"
	"strings"
	"sync"
	"time"

	xml "github.com/minio/xxml"
	"github.com/rclone/gofakes3"
	"github.com/rclone/gofakes3/signature"

	"github.com/honeyant/honeyant/gateway/internal/access"
	"github.com/honeyant/honeyant/gateway/served"
	"github.com/honeyant/honeyant/gateway/users"
)

const (
	namespace = "http://s3.amazonaws.com/doc/2006-03-01/"
	maxPage   = 1000 // entries of a list
)

// Server answers S3 requests. Made by New; safe for concurrent use.
type Server struct {
	dir     *served.Dir
	users   *users.File
	sorter  *sorter
	bodies  chan struct{}  // places for long lists in requests
	huge    chan struct{}  // and for the longest of them
	commits [64]sync.Mutex // by a hash of the key: held from a condition's check to the change
}

// New returns a server of dir for those who have a key in who.
func New(dir *served.Dir, who *users.File) *Server {
	return &Server{dir: dir, users: who, sorter: newSorter(), bodies: make(chan struct{}, largeBodies), huge: make(chan struct{}, hugeBodies)}
}

// Signed reports whether a request carries a signature of S3, valid or not, or is a browser's
// question whether it may send one.
func Signed(r *http.Request) bool {
	query := r.URL.Query()
	return strings.HasPrefix(r.Header.Get("Authorization"), "AWS") || query.Has("X-Amz-Signature") || query.Has("AWSAccessKeyId") ||
		r.Method == http.MethodOptions && strings.Contains(strings.ToLower(r.Header.Get(askedHeaders)), "x-amz-")
}

// call is one request.
type call struct {
	*Server
	served.Work
	standing // known once the bucket is open
	w        http.ResponseWriter
	r        *http.Request
	query    url.Values
	login    users.Key // zero without a signature
	form     *form     // nil unless it is one

	bucket, key string
	top, root   *access.View    // the served directory, the bucket
	started     bool            // the status was sent before the result was known
	places      []chan struct{} // taken for a long body
	spoke       time.Time       // see beat
}

// Serve answers a request, also if it fails. For the log it returns who signed it, and the error if
// that was not the client's fault.
func (s *Server) Serve(w http.ResponseWriter, r *http.Request) (user string, err error) {
	return s.ServeBucket(w, r, "")
}

// ServeBucket is Serve for a request whose host names the bucket, unless that is "".
func (s *Server) ServeBucket(w http.ResponseWriter, r *http.Request, bucket string) (user string, err error) {
	c := &call{Server: s, Work: s.dir.Work(r), w: w, r: r.Clone(r.Context()), query: r.URL.Query()}
	if c.bucket, c.key = bucket, strings.TrimPrefix(r.URL.Path, "/"); bucket == "" {
		c.bucket, c.key, _ = strings.Cut(c.key, "/")
	}
	defer c.release()
	id := rand.Text()[:16]
	w.Header().Set("X-Amz-Request-Id", id)
	w.Header().Add("Vary", "Origin")
	if err = c.serve(); err == nil {
		return c.login.User, nil
	}
	f := explain(err)
	c.send(f.status, "Error", gofakes3.ErrorResponse{Code: f.code, Message: f.message, RequestID: id})
	if f.status < http.StatusInternalServerError || f.status == http.StatusNotImplemented {
		err = nil
	}
	return c.login.User, err
}

func (c *call) serve() (err error) {
	name := c.operation()
	op := operations[name]
	browser := c.r.Header // a form replaces them
	refusal := c.identify(name, op)
	if refusal != nil && browser.Get("Origin") == "" && c.r.Method != http.MethodOptions {
		return refusal
	}
	who := access.Visitor{Name: c.login.User, Users: c.users, ReadOnly: c.anonymous()}
	defer who.Watch(c.r.Context(), c.keepsKey)()
	if c.top, err = c.dir.View(c.r.Context(), who); err != nil {
		return unavailable(err)
	}
	defer c.top.Close()
	c.Resume()
	defer c.Pause()
	// A page needs the headers of CORS to read a refusal too.
	switch allowed := c.allowOrigin(browser); {
	case c.r.Method == http.MethodOptions:
		return c.preflight(allowed)
	case refusal != nil:
		return refusal
	case name == "GET /", name == "PUT bucket":
		return c.top.QuotaError(c.bucket, op.handle(c))
	}
	if c.root, err = c.openBucket(c.bucket); err != nil {
		if c.anonymous() && explain(err).status == http.StatusNotFound {
			return errAnonymous
		}
		return err
	}
	defer c.root.Close()
	if c.standing, err = standingIn(c.root, c.login.User); err != nil {
		return err
	}
	if err := c.checkTarget(name, op); err != nil {
		return err
	}
	if op.handle == nil {
		return c.unconfigured(name)
	}
	if c.wantsPrivate() {
		if err := c.checkPrivate(); err != nil {
			return err
		}
	}
	return c.root.QuotaError(c.key, op.handle(c))
}

// identify finds who asks, and refuses what can be refused without a look at the files.
func (c *call) identify(name string, op operation) (err error) {
	switch {
	case name == "POST bucket":
		err = c.openForm()
	case Signed(c.r) || c.r.Header.Get("Authorization") != "":
		err = c.authenticate()
	case op.public == "":
		err = errAnonymous
	}
	if err == nil {
		err = c.authorize()
	}
	if err == nil && op.handle != nil {
		err = c.understand(op)
	}
	return err
}

// checkTarget judges the request's bucket and key.
func (c *call) checkTarget(name string, op operation) error {
	if c.key != "" {
		if err := checkKey(c.key); err != nil {
			return err
		}
	}
	switch {
	case c.guest():
		return c.admit(op)
	case c.key == "", name == "DELETE object", c.reads() && !c.query.Has("uploadId"):
		return nil
	}
	_, err := fresh(func() (any, error) { return nil, c.root.MayRemove(c.key) })
	return err
}

func (c *call) authenticate() (err error) {
	if c.query.Has("AWSAccessKeyId") || strings.HasPrefix(c.r.Header.Get("Authorization"), "AWS ") {
		// Clients look for these words, and change to version 4.
		return refuse(gofakes3.ErrInvalidRequest, "The authorization mechanism you have provided is not supported. Please use AWS4-HMAC-SHA256.")
	}
	var key users.Key
	code := signature.V4SignVerifyWithLookup(c.r, func(id string) (string, bool) {
		key, err = c.users.S3Key(id)
		return key.Secret, key.Secret != ""
	})
	if err != nil {
		return err
	}
	if code != signature.ErrNone {
		e := signature.GetAPIError(code)
		return &failure{e.HTTPStatusCode, gofakes3.ErrorCode(e.Code), e.Description}
	}
	c.login = key
	// Presigned URLs carry headers in the query. SDKs put the checksum of an empty body there if
	// they were given none.
	for name, values := range c.query {
		name = http.CanonicalHeaderKey(name)
		if strings.HasPrefix(name, "X-Amz-") && (checksums[name] == nil || values[0] != encodeSum(checksums[name]())) {
			c.r.Header[name] = values
		}
	}
	return nil
}

// keepsKey reports whether the request's key, if it has one, is still as it was.
func (c *call) keepsKey() bool {
	if c.anonymous() {
		return true
	}
	now, err := c.users.S3Key(c.login.ID)
	return err == nil && reflect.DeepEqual(now, c.login)
}

// authorize applies the key's scope before anything shows whether a bucket exists.
func (c *call) authorize() error {
	if c.login.ReadOnly && !c.reads() {
		return denied("This key is read-only.")
	}
	return c.mayUse(c.bucket)
}

func (c *call) mayUse(bucket string) error {
	if bucket != "" && !c.login.Reaches(bucket) {
		return denied("This key is limited to other buckets.")
	}
	return nil
}

func (c *call) start(status int) {
	if !c.started {
		c.started = true
		c.w.Header().Set("Content-Type", "application/xml")
		c.w.WriteHeader(status)
		io.WriteString(c.w, xml.Header)
	}
}

func (c *call) send(status int, element string, v any) {
	c.Pause()
	c.start(status)
	xml.NewEncoder(c.w).EncodeElement(v, xml.StartElement{Name: xml.Name{Local: element}}) // fails if the client is gone
}

func (c *call) reply(element string, v any) error {
	c.send(http.StatusOK, element, v)
	return nil
}

func (c *call) done(status int) error {
	c.w.Header().Set("Content-Length", "0")
	c.w.WriteHeader(status)
	return nil
}
