package buckettest

import (
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing/iotest"
	"time"

	"github.com/honeyant/honeyant/internal/wait"
)

// Fault is what goes wrong with one request. The zero value is nothing.
type Fault struct {
	Delay    time.Duration
	SlowDown bool // answer 503
	Deny     bool // answer 403
	Cut      bool // handle the request, then cut the connection halfway through the response
	Lie      bool // acknowledge a PUT without storing it
	Flip     bool // change one bit of the response's body

	RetryAfter string // with SlowDown, that header
}

// Faults injects faults in front of an S3 server, which may be a proxy for a real one.
type Faults struct {
	next     http.Handler
	mu       sync.Mutex
	choose   func(method, key string) Fault
	requests int
}

// WithFaults wraps next.
func WithFaults(next http.Handler) *Faults { return &Faults{next: next} }

// Inject makes choose decide each request's fault; nil ends all faults. Calls of choose never
// overlap. A listing is a GET with an empty key.
func (f *Faults) Inject(choose func(method, key string) Fault) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.choose = choose
}

// FailNext gives the next n requests a fault.
func (f *Faults) FailNext(n int, fault Fault) {
	f.Inject(func(string, string) Fault {
		if n--; n < 0 {
			return Fault{}
		}
		return fault
	})
}

// Requests returns the number of requests so far.
func (f *Faults) Requests() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.requests
}

func (f *Faults) faultOf(r *http.Request) Fault {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.requests++; f.choose == nil {
		return Fault{}
	}
	_, key := split(r)
	return f.choose(r.Method, key)
}

// RoundTrip implements http.RoundTripper.
func (f *Faults) RoundTrip(r *http.Request) (*http.Response, error) {
	if r = r.Clone(r.Context()); r.Body == nil {
		r.Body = http.NoBody
	}
	defer r.Body.Close()
	fault := f.faultOf(r)
	if err := wait.For(r.Context(), fault.Delay); err != nil {
		return nil, err
	}
	w := httptest.NewRecorder()
	switch {
	case fault.SlowDown:
		if fault.RetryAfter != "" {
			w.Header().Set("Retry-After", fault.RetryAfter)
		}
		refuse(w, http.StatusServiceUnavailable, "SlowDown")
	case fault.Deny:
		refuse(w, http.StatusForbidden, "AccessDenied")
	case fault.Lie && r.Method == http.MethodPut:
		data, _ := io.ReadAll(r.Body)
		w.Header().Set("ETag", etagOf(data))
	default:
		f.next.ServeHTTP(w, r)
	}
	if r.Method == http.MethodHead {
		w.Body.Reset()
	}
	body := w.Body.Bytes()
	if fault.Flip && len(body) > 0 {
		body[len(body)/2] ^= 1
	}
	response := w.Result()
	if fault.Cut {
		if len(body) == 0 {
			return nil, io.ErrUnexpectedEOF
		}
		response.Body = io.NopCloser(io.MultiReader(io.LimitReader(response.Body, int64(len(body)/2)), iotest.ErrReader(io.ErrUnexpectedEOF)))
	}
	return response, nil
}

// ServeHTTP implements http.Handler.
func (f *Faults) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	response, err := f.RoundTrip(r)
	if err == nil {
		maps.Copy(w.Header(), response.Header)
		w.WriteHeader(response.StatusCode)
		_, err = io.Copy(w, response.Body)
	}
	if err != nil {
		panic(http.ErrAbortHandler)
	}
}
