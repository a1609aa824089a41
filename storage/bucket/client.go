// Package bucket is a small client for S3 and compatible servers. It retries, bounds every wait,
// counts what providers charge for, and contacts nothing but its endpoint.
//
// Keys are relative to the location's prefix. Errors have these kinds: NotExist (the object),
// Stale (another ETag), Permission, NoSpace, Invalid (no such bucket, wrong region), Unavailable
// (after retries) and Interrupted.
package bucket

import (
	"bytes"
	"cmp"
	"context"
	"crypto/md5"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/aws/smithy-go/middleware"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"github.com/honeyant/honeyant"
)

// Options are optional parts of a Client.
type Options struct {
	Transport http.RoundTripper // nil: the network
	Meter     *Meter            // nil: one of its own
	// Hides, if set, is told after each deletion whether the bucket has kept the old version.
	Hides *atomic.Bool
	// Refusal, if set, is told after each deletion why the bucket has refused it, or nil.
	Refusal *atomic.Pointer[error]
	// Waiting, if set, makes requests last through an outage, and is told before each long pause.
	Waiting *func(cause error)

	Retention Retention // of uploads; zero: the bucket's default
}

// Client accesses one location. It is safe for concurrent use.
type Client struct {
	location Location
	meter    *Meter
	http     *http.Client
	keys     Credentials
	options  Options
	gaps     Gaps
	covered  covered
	clock    *serverClock
	answered *atomic.Bool // the server has, once

	unversioned atomic.Bool // the bucket is known to have no versions
	dualStack   atomic.Bool // see resolver

	// The methods are kept instead of the SDK's client, so that the linker can drop all others.
	put    method[s3.PutObjectInput, s3.PutObjectOutput]
	get    method[s3.GetObjectInput, s3.GetObjectOutput]
	head   method[s3.HeadObjectInput, s3.HeadObjectOutput]
	list   method[s3.ListObjectsV2Input, s3.ListObjectsV2Output]
	delete method[s3.DeleteObjectInput, s3.DeleteObjectOutput]
}

type method[In, Out any] func(context.Context, *In, ...func(*s3.Options)) (*Out, error)

const (
	idleConnections = 16
	idleTimeout     = 30 * time.Second
)

// New returns a client. It sends no request.
func New(l Location, c Credentials, o Options) *Client {
	if o.Transport == nil {
		o.Transport = newTransport()
	}
	o.Meter = cmp.Or(o.Meter, new(Meter))
	o.Hides = cmp.Or(o.Hides, new(atomic.Bool))
	o.Refusal = cmp.Or(o.Refusal, new(atomic.Pointer[error]))
	web := &http.Client{Transport: o.Transport, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	clock := new(serverClock)
	options := s3.Options{
		Region: cmp.Or(l.Region, regionOf(l.Host())), BaseEndpoint: optional(l.Endpoint), UsePathStyle: l.Endpoint != "",
		HTTPClient: sender{web, clock}, Retryer: aws.NopRetryer{}, ContinueHeaderThresholdBytes: -1,
		APIOptions: []func(*middleware.Stack) error{leaveEncodingToSender}, EndpointResolverV2: resolver{s3.NewDefaultEndpointResolverV2()},
		// Many compatible servers refuse the SDK's checksum trailers. Put sends Content-MD5.
		RequestChecksumCalculation: aws.RequestChecksumCalculationWhenRequired,
		ResponseChecksumValidation: aws.ResponseChecksumValidationWhenRequired,
	}
	if c != (Credentials{}) {
		options.Credentials = credentials.NewStaticCredentialsProvider(c.AccessKey, c.SecretKey, c.SessionToken)
	}
	api := s3.New(options)
	return &Client{location: l, meter: o.Meter, http: web, keys: c, options: o, clock: clock, answered: new(atomic.Bool),
		put: api.PutObject, get: api.GetObject, head: api.HeadObject, list: api.ListObjectsV2, delete: api.DeleteObject}
}

func optional(s string) *string {
	if s == "" {
		return nil
	}
	return &s
}

// Location returns the client's location.
func (c *Client) Location() Location { return c.location }

// Usage returns the total of the client's meter.
func (c *Client) Usage() Usage { return c.meter.Usage() }

// Close closes idle connections.
func (c *Client) Close() { c.http.CloseIdleConnections() }

func (c *Client) key(key string) *string { return aws.String(c.location.Prefix + key) }

// Object describes a stored object.
type Object struct {
	Key      string
	Size     int64
	ETag     string // without quotes
	Modified time.Time
}

func unquote(etag *string) string {
	return strings.Trim(strings.TrimPrefix(aws.ToString(etag), "W/"), `"`)
}

// weak reports whether an ETag says that the bytes may not be the stored ones.
func weak(etag *string) bool { return strings.HasPrefix(aws.ToString(etag), "W/") }

func contentMD5(data []byte) *string {
	sum := md5.Sum(data)
	return aws.String(base64.StdEncoding.EncodeToString(sum[:]))
}

// Put stores an object, with a checksum for the server to verify.
func (c *Client) Put(ctx context.Context, key string, data []byte) (Object, error) {
	sum := contentMD5(data)
	o := Object{Key: key, Size: int64(len(data))}
	if c.options.Retention.Mode != "" {
		if _, err := c.Now(ctx); err != nil {
			return o, err
		}
	}
	err := c.retry(ctx, request{"bucket.Put", key, len(data), Usage{Writes: 1, Uploaded: o.Size}}, func(ctx context.Context) error {
		content := &body{data: bytes.NewReader(data)}
		defer content.detach()
		in := &s3.PutObjectInput{Bucket: &c.location.Bucket, Key: c.key(key), Body: content, ContentMD5: sum}
		if r := c.options.Retention; r.Mode != "" {
			in.ObjectLockMode = types.ObjectLockMode(r.Mode)
			in.ObjectLockRetainUntilDate = new(c.LastClock().Add(r.Period()).Truncate(time.Second))
		}
		// The signature covers Content-MD5, so a second hash of the body would add nothing.
		out, err := c.put(ctx, in, s3.WithAPIOptions(v4.SwapComputePayloadSHA256ForUnsignedPayloadMiddleware))
		if err == nil {
			o.ETag = unquote(out.ETag)
		}
		return err
	})
	return o, err
}

// ReadAt fills p from an object at offset, and resumes after a cut connection. It returns fewer
// bytes, without an error, only if the object ends. A non-empty etag must match the object's.
func (c *Client) ReadAt(ctx context.Context, key, etag string, p []byte, offset int64) (n int, err error) {
	return c.Stream(ctx, key, etag, offset, len(p), func(body io.Reader, length int) (int, error) {
		got, err := io.ReadFull(body, p[:length])
		p = p[got:]
		return got, err
	})
}

// Stream is ReadAt without a buffer. consume gets a response and its length, and returns how many
// bytes it has used. After an error without a kind, it is called again with the rest.
func (c *Client) Stream(ctx context.Context, key, etag string, offset int64, length int, consume func(body io.Reader, length int) (int, error)) (n int, err error) {
	if length == 0 {
		return 0, nil
	}
	version, err := c.version(ctx, key)
	if err != nil {
		return 0, err
	}
	err = c.retry(ctx, request{"bucket.ReadAt", key, length, Usage{Reads: 1}}, func(ctx context.Context) error {
		from, to := offset+int64(n), offset+int64(length)
		in := &s3.GetObjectInput{Bucket: &c.location.Bucket, Key: c.key(key), VersionId: version, Range: aws.String(fmt.Sprintf("bytes=%d-%d", from, to-1))}
		if etag != "" {
			in.IfMatch = aws.String(`"` + etag + `"`)
		}
		out, err := c.getStored(ctx, in, from)
		if err != nil {
			return err
		}
		defer out.Body.Close()
		// Some servers ignore If-Match. A resumed read must not mix two versions either.
		if etag = cmp.Or(etag, unquote(out.ETag)); etag != unquote(out.ETag) {
			return honeyant.E("", honeyant.Stale, "", errChanged)
		}
		size, err := objectSize(out, from)
		if err != nil {
			return err
		}
		got, err := consume(out.Body, int(min(to, size)-from))
		n += got
		c.meter.Add(Usage{Downloaded: int64(got)})
		return err
	})
	if errors.Is(err, honeyant.OutOfRange) && n == 0 {
		return 0, nil
	}
	return n, err
}

// getStored asks again if the server unpacks an object that has Content-Encoding: gzip, as Google
// and Cloudflare do. Accepting gzip from the start would invite proxies to compress other objects.
func (c *Client) getStored(ctx context.Context, in *s3.GetObjectInput, from int64) (*s3.GetObjectOutput, error) {
	out, err := c.get(ctx, in)
	if err != nil || !weak(out.ETag) && (out.ContentRange != nil || from == 0 && out.ContentLength != nil) {
		return out, err
	}
	out.Body.Close()
	c.meter.Add(Usage{Reads: 1})
	if out, err = c.get(context.WithValue(ctx, acceptGzip{}, true), in); err == nil && weak(out.ETag) && out.ContentRange == nil {
		out.Body.Close()
		return nil, honeyant.E("", honeyant.Invalid, "", errors.New("the server changes the object's encoding, and does not send the stored bytes"))
	}
	return out, err
}

// objectSize checks that a response begins at from, and returns the size of the whole object.
func objectSize(out *s3.GetObjectOutput, from int64) (size int64, err error) {
	if out.ContentRange == nil && from == 0 && out.ContentLength != nil && *out.ContentLength >= 0 {
		return *out.ContentLength, nil
	}
	var first, last int64
	if _, err := fmt.Sscanf(aws.ToString(out.ContentRange), "bytes %d-%d/%d", &first, &last, &size); err != nil || first != from || size < from {
		return 0, errors.New("the server answers with the wrong range")
	}
	return size, nil
}

// Head describes an object as it is stored. At some servers, a missing bucket is NotExist too.
func (c *Client) Head(ctx context.Context, key string) (Object, error) {
	out, err := c.stat(ctx, key)
	if err != nil {
		return Object{}, err
	}
	if out.ContentLength != nil && !weak(out.ETag) {
		return Object{key, *out.ContentLength, unquote(out.ETag), aws.ToTime(out.LastModified)}, nil
	}
	// The server would unpack it. Only a listing describes the stored bytes.
	for q := (Query{Prefix: key, Limit: 1}); ; {
		page, err := c.List(ctx, q)
		switch q.Token = page.Next; {
		case err != nil:
			return Object{}, err
		case len(page.Objects) > 0 && page.Objects[0].Key == key:
			return page.Objects[0], nil
		case len(page.Objects) > 0 || q.Token == "":
			return Object{}, honeyant.E("bucket.Head", honeyant.NotExist, c.location.String()+"/"+key, errMissing)
		}
	}
}

func (c *Client) stat(ctx context.Context, key string) (*s3.HeadObjectOutput, error) {
	version, err := c.version(ctx, key)
	if err != nil {
		return nil, err
	}
	return c.statVersion(ctx, key, version)
}

// statVersion sends HEAD. Its refusals have no text, so a GET asks for the reason, unless an S3
// server has signed a 404 with its request ID.
func (c *Client) statVersion(ctx context.Context, key string, version *string) (out *s3.HeadObjectOutput, err error) {
	err = c.retry(ctx, request{"bucket.Head", key, 0, Usage{Reads: 1}}, func(ctx context.Context) (err error) {
		out, err = c.head(ctx, &s3.HeadObjectInput{Bucket: &c.location.Bucket, Key: c.key(key), VersionId: version})
		refusal, ok := errors.AsType[*smithyhttp.ResponseError](err)
		if !ok || refusal.HTTPStatusCode() != http.StatusNotFound && refusal.HTTPStatusCode() != http.StatusForbidden {
			return err
		}
		if refusal.HTTPStatusCode() == http.StatusNotFound && refusal.Response.Header.Get("X-Amz-Request-Id") != "" {
			return honeyant.E("", honeyant.NotExist, "", errMissing)
		}
		c.meter.Add(Usage{Reads: 1})
		got, reason := c.get(ctx, &s3.GetObjectInput{Bucket: &c.location.Bucket, Key: c.key(key), VersionId: version, Range: aws.String("bytes=0-0")})
		if reason == nil {
			got.Body.Close()
		} else if kind, _ := c.classify(reason, false); kind != honeyant.OutOfRange {
			return reason
		}
		return err // the object is there after all
	})
	return out, err
}

// Query selects a page of a listing.
type Query struct {
	Prefix    string
	Delimiter string // "/" groups keys like directories
	After     string // list only keys that sort after this one
	Token     string // Next of the previous page
	Limit     int    // 0 or at most MaxPage
}

// MaxPage is the most entries that S3 returns in one page.
const MaxPage = 1000

// Page is a part of a listing. It may be empty and still not be the last.
type Page struct {
	Objects  []Object
	Prefixes []string // each ends with the delimiter
	Next     string   // empty on the last page
}

// List returns one page of keys.
func (c *Client) List(ctx context.Context, q Query) (page Page, err error) {
	if len(c.Gaps()) > 0 {
		return c.listAroundGaps(ctx, q)
	}
	in := s3.ListObjectsV2Input{Bucket: &c.location.Bucket, Prefix: c.key(q.Prefix), Delimiter: optional(q.Delimiter),
		ContinuationToken: optional(q.Token), MaxKeys: aws.Int32(int32(min(cmp.Or(q.Limit, MaxPage), MaxPage))),
		EncodingType: types.EncodingTypeUrl} // XML cannot carry every key
	if q.After != "" {
		in.StartAfter = c.key(q.After)
	}
	err = c.retry(ctx, request{"bucket.List", q.Prefix, 0, Usage{Writes: 1}}, func(ctx context.Context) error {
		out, err := c.list(ctx, &in)
		if err == nil {
			page, err = c.page(out, q)
		}
		return err
	})
	if errors.Is(err, honeyant.NotExist) { // the server took the bucket's name for a key
		err = honeyant.E("bucket.List", honeyant.Invalid, c.location.String(), errors.New("the server does not list it; write --endpoint without the bucket's name"))
	}
	return page, err
}

func (c *Client) page(out *s3.ListObjectsV2Output, q Query) (page Page, err error) {
	relative := func(listed *string) string {
		key := aws.ToString(listed)
		if out.EncodingType == types.EncodingTypeUrl {
			key, _ = url.QueryUnescape(key)
		}
		if key == "" || !strings.HasPrefix(key, c.location.Prefix+q.Prefix) {
			err = fmt.Errorf("the server lists the unexpected key %.100q", aws.ToString(listed))
		}
		return strings.TrimPrefix(key, c.location.Prefix)
	}
	for _, o := range out.Contents {
		page.Objects = append(page.Objects, Object{relative(o.Key), aws.ToInt64(o.Size), unquote(o.ETag), aws.ToTime(o.LastModified)})
	}
	for _, p := range out.CommonPrefixes {
		page.Prefixes = append(page.Prefixes, relative(p.Prefix))
	}
	if out.IsTruncated == nil && out.Name == nil {
		return Page{}, errors.New("the server's answer is not an S3 listing")
	}
	if aws.ToBool(out.IsTruncated) {
		if page.Next = aws.ToString(out.NextContinuationToken); page.Next == "" || page.Next == q.Token {
			return Page{}, errors.New("the server cannot continue its listing")
		}
	}
	return page, err
}
