// Package s3 serves a directory to S3 clients: each directory in it is a bucket, each file an
// object. doc/access/s3.md has the promises and limits.
//
// Request signatures, messages and error codes come from github.com/rclone/gofakes3. Its handlers
// are not used: they keep uploads in memory, skip trailers, and know only MD5 sums as ETags.
// All state is in files, so that any gateway of a colony can answer any request.
package s3

import (
	"crypto/rand"
	"hash/crc32"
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
	"golang.org/x/sync/semaphore"

	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/served"
	"github.com/honeyant/honeyant/drive/users"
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
	bodies  chan struct{}       // places for long lists in requests
	huge    chan struct{}       // and for the longest of them
	threads *semaphore.Weighted // see spareThreads
	commits commitLocks

	newRules chan struct{} // wakes Expire
}

// commitLocks are held from a condition's check to the change, by a hash of the key.
type commitLocks [64]sync.Mutex

func (l *commitLocks) lock(key string) (unlock func()) {
	mu := &l[crc32.ChecksumIEEE([]byte(key))%uint32(len(l))]
	mu.Lock()
	return mu.Unlock
}

// New returns a server of dir for those who have a key in who.
func New(dir *served.Dir, who *users.File) *Server {
	return &Server{dir: dir, users: who, sorter: newSorter(), bodies: make(chan struct{}, largeBodies), huge: make(chan struct{}, hugeBodies),
		threads: semaphore.NewWeighted(spareThreads), newRules: make(chan struct{}, 1)}
}

// Signed reports whether a request carries a signature of S3, valid or not, or is a browser's
// question whether it may send one.
func Signed(r *http.Request) bool {
	query := r.URL.Query()
	return strings.HasPrefix(r.Header.Get("Authorization"), "AWS") || query.Has("X-Amz-Signature") || query.Has("AWSAccessKeyId") ||
		r.Method == http.MethodOptions && strings.Contains(strings.ToLower(r.Header.Get(askedHeaders)), "x-amz-")
}

// call carries out one request. Its methods are the operations and their steps.
type call struct {
	served.Work
	request
	answer
	requesterRole              // known once the bucket is open
	top           *access.View // the served directory
	partly        error        // for the log: why a part failed, though the call succeeded
}

// request is what a client asks for, and who that is. It knows no files.
type request struct {
	*Server
	work        served.Work
	r           *http.Request
	query       url.Values
	bucket, key string
	login       users.Key       // zero without a signature
	form        *form           // nil unless it is one
	places      []chan struct{} // taken for a long body
}

// answer is what the client is told.
type answer struct {
	work    served.Work
	w       http.ResponseWriter
	started bool      // the status was sent before the result was known
	spoke   time.Time // see beat
}

// Serve answers a request, also if it fails. For the log it returns who signed it, and the error if
// that was not the client's fault.
func (s *Server) Serve(w http.ResponseWriter, r *http.Request) (user string, err error) {
	return s.ServeBucket(w, r, "")
}

// ServeBucket is Serve for a request whose host names the bucket, unless that is "".
func (s *Server) ServeBucket(w http.ResponseWriter, r *http.Request, bucket string) (user string, err error) {
	work := s.dir.Work(r)
	c := &call{Work: work, request: request{Server: s, work: work, r: r.Clone(r.Context()), query: r.URL.Query()}, answer: answer{work: work, w: w}}
	if c.bucket, c.key = bucket, strings.TrimPrefix(r.URL.Path, "/"); bucket == "" {
		c.bucket, c.key, _ = strings.Cut(c.key, "/")
	}
	defer c.release()
	// net/http invites no empty body. botocore then reports this status for its next upload too.
	if r.ContentLength == 0 && r.ProtoAtLeast(1, 1) && strings.EqualFold(r.Header.Get("Expect"), "100-continue") {
		w.WriteHeader(http.StatusContinue)
	}
	id := rand.Text()[:16]
	w.Header().Set("X-Amz-Request-Id", id)
	w.Header().Add("Vary", "Origin")
	if err = c.serve(); err == nil {
		return c.login.User, c.partly
	}
	f := explain(err)
	c.send(f.status, "Error", gofakes3.ErrorResponse{Code: f.code, Message: f.message, RequestID: id})
	if !f.ours() {
		err = nil
	}
	return c.login.User, err
}

// ours reports whether a failure is not the client's fault.
func (f *failure) ours() bool {
	return f.status >= http.StatusInternalServerError && f.status != http.StatusNotImplemented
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
	defer who.Watch(c.r.Context(), c.dir.Path(), c.keepsKey)()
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
	if c.requesterRole, err = c.openBucket(c.bucket); err != nil {
		if c.anonymous() && explain(err).status == http.StatusNotFound {
			return errAnonymous
		}
		return err
	}
	defer c.root.Close()
	c.listed = c.query.Get("prefix")
	if err := c.checkTarget(name, op); err != nil {
		return err
	}
	if op.handle == nil && !c.reads() {
		return c.switchOff(name, &c.answer)
	}
	if op.handle == nil {
		return c.unconfigured(name)
	}
	return c.root.QuotaError(c.key, op.handle(c))
}

// identify finds who asks, and refuses what can be refused without a look at the files.
func (q *request) identify(name string, op operation) (err error) {
	switch {
	case name == "POST bucket":
		err = q.openForm()
	case Signed(q.r) || q.r.Header.Get("Authorization") != "":
		err = q.authenticate()
	case op.public == "":
		err = errAnonymous
	}
	if err == nil {
		err = q.authorize()
	}
	if err == nil && op.handle != nil {
		err = q.understand(op)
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
		return c.admit(op, c.query)
	case c.key == "", name == "DELETE object", c.reads() && !c.query.Has("uploadId"):
		return nil
	}
	_, err := fresh(func() (any, error) { return nil, c.root.MayRemove(c.key) })
	return err
}

// verifyV4 returns the key that has signed the request.
func (q *request) verifyV4() (key users.Key, err error) {
	code := signature.V4SignVerifyWithLookup(q.r, func(id string) (string, bool) {
		key, err = q.users.S3Key(id)
		return key.Secret, key.Secret != ""
	})
	if err != nil {
		return users.Key{}, err
	}
	e := signature.GetAPIError(code)
	if code == signature.ErrNone || e.Code == wrongSignature {
		said := q.r.Header.Get("Authorization") + "\x00" + q.query.Get("X-Amz-Signature")
		err = q.countGuess(key, said, code == signature.ErrNone)
		if err != nil {
			return users.Key{}, err
		}
	}
	if code != signature.ErrNone {
		return users.Key{}, &failure{e.HTTPStatusCode, gofakes3.ErrorCode(e.Code), e.Description}
	}
	return key, nil
}

func (q *request) authenticate() (err error) {
	switch {
	case strings.HasPrefix(q.r.Header.Get("Authorization"), "AWS "):
		err = errVersion2
	case q.query.Has("AWSAccessKeyId"):
		q.login, err = q.verifyV2()
	default:
		q.login, err = q.verifyV4()
	}
	if err != nil {
		return err
	}
	// Presigned URLs carry headers in the query. SDKs put the checksum of an empty body there if
	// they were given none.
	for name, values := range q.query {
		name = http.CanonicalHeaderKey(name)
		if strings.HasPrefix(name, "X-Amz-") && (checksums[name] == nil || values[0] != encodeSum(checksums[name]())) {
			q.r.Header[name] = values
		}
	}
	return nil
}

// keepsKey reports whether the request's key, if it has one, is still as it was.
func (q *request) keepsKey() bool {
	if q.anonymous() {
		return true
	}
	now, err := q.users.S3Key(q.login.ID)
	return err == nil && reflect.DeepEqual(now, q.login)
}

// authorize applies the key's scope before anything shows whether a bucket exists.
func (q *request) authorize() error {
	if q.login.ReadOnly && !q.reads() {
		return denied("This key is read-only.")
	}
	return q.mayUse(q.bucket)
}

func (q *request) mayUse(bucket string) error {
	if bucket != "" && !q.login.Reaches(bucket) {
		return denied("This key is limited to other buckets.")
	}
	return nil
}

func (a *answer) start(status int) {
	if !a.started {
		a.started = true
		a.w.Header().Set("Content-Type", "application/xml")
		a.w.WriteHeader(status)
		io.WriteString(a.w, xml.Header)
	}
}

func (a *answer) send(status int, element string, v any) {
	a.work.Pause()
	a.start(status)
	xml.NewEncoder(a.w).EncodeElement(v, xml.StartElement{Name: xml.Name{Local: element}}) // fails if the client is gone
}

func (a *answer) reply(element string, v any) error {
	a.send(http.StatusOK, element, v)
	return nil
}

func (a *answer) done(status int) error {
	a.w.Header().Set("Content-Length", "0")
	a.w.WriteHeader(status)
	return nil
}
