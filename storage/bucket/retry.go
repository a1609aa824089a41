package bucket

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"syscall"
	"time"
	"unicode"

	"github.com/aws/smithy-go"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/lazyregexp"
	"github.com/honeyant/honeyant/internal/wait"
)

const (
	attempts     = 5
	firstBackoff = 100 * time.Millisecond
	maxBackoff   = time.Second
	// An attempt may take attemptTimeout, plus the time for its bytes at slowestRate.
	attemptTimeout = 10 * time.Second
	slowestRate    = 128 << 10 // bytes per second
)

// request describes a call for retry.
type request struct {
	op, key string
	size    int   // bytes to transfer
	cost    Usage // of each attempt
}

// retry calls attempt until it succeeds or fails for good.
func (c *Client) retry(ctx context.Context, r request, attempt func(context.Context) error) error {
	timeout := attemptTimeout + time.Duration(r.size/slowestRate)*time.Second
	began := time.Now()
	for n := 0; ; n++ {
		dual := c.dualStack.Load()
		one, cancel := context.WithTimeout(context.WithValue(ctx, dualStack{}, dual), timeout)
		err := attempt(one)
		cancel()
		c.meter.Add(r.cost)
		if err == nil {
			c.answered.Store(true)
			return nil
		}
		kind, cause := c.classify(err, r.op == "bucket.Put")
		_, unsent := errors.AsType[*url.Error](err)
		silent := errors.Is(err, context.DeadlineExceeded)
		if silent {
			c.http.CloseIdleConnections() // what has lost one connection has probably lost all
		}
		if c.location.Endpoint == "" && (silent || unsent && ctx.Err() == nil || dual && kind == honeyant.Permission) {
			c.dualStack.Store(!dual)
		}
		if kind == honeyant.Unavailable && ctx.Err() == nil {
			pause, again := c.pause(n, began, err, cause)
			if again && wait.For(ctx, pause) == nil {
				continue
			}
		}
		if errors.Is(ctx.Err(), context.Canceled) {
			kind, cause = honeyant.Interrupted, context.Cause(ctx)
		}
		return honeyant.E(r.op, kind, c.location.String()+"/"+r.key, cause)
	}
}

// classify translates an error of the SDK. Only Unavailable is worth a retry.
func (c *Client) classify(err error, upload bool) (honeyant.Kind, error) {
	if own, ok := errors.AsType[*honeyant.Error](err); ok {
		return own.Kind, own.Err
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return honeyant.Unavailable, errors.New("the server does not answer in time")
	}
	if sending, ok := errors.AsType[*url.Error](err); ok {
		if errors.Is(err, syscall.ENETUNREACH) {
			return honeyant.Unavailable, fmt.Errorf("%w; a machine with only IPv6 needs an endpoint that has it", sending.Err)
		}
		if errors.Is(err, http.ErrSchemeMismatch) && c.location.Endpoint != "" {
			plain := "http://" + strings.TrimPrefix(c.location.Endpoint, "https://")
			return honeyant.Unavailable, fmt.Errorf("the server does not speak HTTPS; on a network that you trust, use --endpoint %s", plain)
		}
		return honeyant.Unavailable, sending.Err
	}
	response, ok := errors.AsType[*smithyhttp.ResponseError](err)
	if !ok || response.HTTPStatusCode() < 300 {
		return honeyant.Unavailable, err
	}
	status, code, message := response.HTTPStatusCode(), "", ""
	if api, ok := errors.AsType[smithy.APIError](err); ok {
		code, message = api.ErrorCode(), api.ErrorMessage()
	}
	answer := c.quote(status, code, message)
	limited := status < 500 && status != http.StatusTooManyRequests && limitReached.MatchString(code+" "+message)
	switch region := response.Response.Header.Get("X-Amz-Bucket-Region"); {
	case code == "NoSuchBucket": // not NotExist: that would declare every object lost
		return honeyant.Invalid, errors.New("the bucket does not exist; create it at the provider, or check its name and --endpoint")
	case code == "RequestTimeTooSkewed":
		return honeyant.Permission, errors.New("this machine's clock is wrong; set it")
	case code == "ExpiredToken":
		return honeyant.Permission, errors.New("the session token has expired; get a new one")
	case code == "InvalidObjectState":
		return honeyant.Permission, ErrArchived
	case status < 500 && objectLocked.MatchString(code+" "+message):
		return honeyant.Permission, fmt.Errorf("%w (%s)", ErrLocked, answer)
	case regionName.MatchString(region) && (status < 400 || code == "AuthorizationHeaderMalformed"):
		return honeyant.Invalid, fmt.Errorf("the bucket is in another region; use --region %s", region)
	case code == "NoSuchKey", code == "NoSuchVersion":
		return honeyant.NotExist, errMissing
	case status == http.StatusNotFound: // from a proxy whose server is away
		return honeyant.Unavailable, fmt.Errorf("something other than S3 answers %s; if that lasts, check --endpoint", answer)
	case status == http.StatusInsufficientStorage, limited && upload:
		return honeyant.NoSpace, fmt.Errorf("%w (%s); raise its limit at the provider", ErrFull, answer)
	case limited:
		return honeyant.Permission, fmt.Errorf("a limit is reached (%s); raise it at the provider", answer)
	case status == http.StatusUnauthorized, status == http.StatusForbidden:
		return honeyant.Permission, fmt.Errorf("the server refuses the key (%s); check the key and its permissions", answer)
	case status == http.StatusPreconditionFailed:
		return honeyant.Stale, errChanged
	case status == http.StatusRequestedRangeNotSatisfiable:
		return honeyant.OutOfRange, nil
	case status >= 500, status == http.StatusTooManyRequests, status == http.StatusRequestTimeout,
		code == "RequestTimeout", code == "BadDigest", code == "IncompleteBody":
		return honeyant.Unavailable, fmt.Errorf("the server answers %s", answer)
	}
	return honeyant.Invalid, fmt.Errorf("the server answers %s; check --endpoint and --region", answer)
}

// statusOf returns the HTTP status in an error of the SDK, or 0.
func statusOf(err error) int {
	if response, ok := errors.AsType[*smithyhttp.ResponseError](err); ok {
		return response.HTTPStatusCode()
	}
	return 0
}

// quote returns a server's answer as one short line, without any key that it repeats.
func (c *Client) quote(status int, code, message string) string {
	if message != "" && message != code && message != http.StatusText(status) {
		code += ": " + strings.TrimSuffix(message, ".")
	}
	for _, secret := range []string{c.keys.SessionToken, c.keys.SecretKey, c.keys.AccessKey} {
		if len(secret) >= shortestSecret {
			code = strings.ReplaceAll(code, secret, honeyant.HiddenCredential)
		}
	}
	words := strings.FieldsFunc(code, func(r rune) bool { return r == ' ' || !unicode.IsPrint(r) })
	return fmt.Sprintf("%d %.180s", status, strings.Join(words, " "))
}

// shortestSecret keeps a key such as "id" from blanking out parts of words.
const shortestSecret = 6

// limitReached matches what MinIO, Ceph, Garage and Backblaze say. S3 has no code for it.
var limitReached = lazyregexp.New(`(?i)quota ?(exceeded|is reached)|cap[ _]exceeded`)

// objectLocked matches what Cloudflare, MinIO, Amazon and Google say.
var objectLocked = lazyregexp.New(`ObjectLocked|WORM protected|protected by object lock|RetentionPolicyNotMet`)

// Causes of errors.
var (
	ErrFull     = errors.New("the bucket is full")
	ErrLocked   = errors.New("the bucket's lock forbids deleting and overwriting")
	ErrKept     = errors.New("the bucket keeps the object")
	ErrArchived = errors.New("the object is archived; restore it at the provider")

	errChanged = errors.New("the object has changed")
	errMissing = errors.New("the object does not exist")
)
