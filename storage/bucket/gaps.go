package bucket

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"github.com/honeyant/honeyant"
)

// Gap is a period whose uploads and deletions a client ignores, in a bucket with versions. The
// times are the server's. They count in whole seconds, as its headers do.
type Gap struct {
	After time.Time `json:"after"`
	Until time.Time `json:"until,omitzero"` // inclusive; zero: the gap is open
	// Trusted makes an exception for a key that has only versions from gaps: its first one counts,
	// if it is of this time or before. A copy to another bucket gives an old object a new date.
	Trusted time.Time `json:"trusted,omitzero"`
}

// Gaps are in order of time.
type Gaps []Gap

// Contain reports whether a time is in a gap.
func (gaps Gaps) Contain(t time.Time) bool {
	return slices.ContainsFunc(gaps, func(g Gap) bool {
		return t.Unix() > g.After.Unix() && (g.Until.IsZero() || t.Unix() <= g.Until.Unix())
	})
}

// Current returns the version that a client with these gaps reads. ok is false if it finds none.
func (h History) Current(gaps Gaps) (v Version, ok bool) {
	for _, v := range h {
		if !gaps.Contain(v.Modified) {
			return v, !v.Deleted
		}
	}
	first, ok := h.first()
	if !ok || !slices.ContainsFunc(gaps, func(g Gap) bool { return g.trusts(first.Modified) }) {
		return Version{}, false
	}
	return first, true
}

func (g Gap) trusts(t time.Time) bool { return Gaps{g}.Contain(t) && t.Unix() <= g.Trusted.Unix() }

// first returns the version that was uploaded first.
func (h History) first() (first Version, ok bool) {
	for _, v := range h {
		if v.lowest {
			return v, true
		}
		if !v.Deleted {
			first, ok = v, true
		}
	}
	return first, ok
}

// Gaps returns the periods that the client ignores.
func (c *Client) Gaps() Gaps { return c.gaps }

// WithGaps returns a client that has other gaps, and shares the connections and the meter.
func (c *Client) WithGaps(gaps Gaps) *Client {
	other := New(c.location, c.keys, c.options)
	other.gaps, other.answered = gaps, c.answered
	return other
}

// maxCovered bounds the memory of covered.
const maxCovered = 1024

// covered remembers the versions that lie under one from a gap, because a listing is expensive.
type covered struct {
	mu  sync.Mutex
	ids map[string]coveredVersion
}

type coveredVersion struct {
	id    string
	under string // the version that was on top
}

func (c *covered) load(key, top string) (id string, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	v, ok := c.ids[key]
	return v.id, ok && v.under == top
}

func (c *covered) store(key string, v coveredVersion) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ids == nil || len(c.ids) >= maxCovered {
		c.ids = map[string]coveredVersion{}
	}
	c.ids[key] = v
}

// version returns the version of a key that the client reads; nil if it has no gaps.
func (c *Client) version(ctx context.Context, key string) (*string, error) {
	if len(c.Gaps()) == 0 {
		return nil, nil
	}
	top, counts, err := c.top(ctx, key)
	if err != nil || counts {
		return optional(top), err
	}
	if id, ok := c.covered.load(key, top); ok {
		return &id, nil
	}
	h, err := c.History(ctx, key)
	if err != nil {
		return nil, err
	}
	v, ok := h.Current(c.Gaps())
	if !ok {
		return nil, honeyant.E("bucket.History", honeyant.NotExist, c.location.String()+"/"+key, errMissing)
	}
	c.covered.store(key, coveredVersion{v.ID, h[0].ID})
	return &v.ID, nil
}

// top returns a key's newest version if the server names it, and whether that is the one to read.
func (c *Client) top(ctx context.Context, key string) (id string, counts bool, err error) {
	err = c.retry(ctx, request{"bucket.Head", key, 0, Usage{Reads: 1}}, func(ctx context.Context) error {
		out, err := c.head(ctx, &s3.HeadObjectInput{Bucket: &c.location.Bucket, Key: c.key(key)})
		if err == nil {
			id = aws.ToString(out.VersionId)
			counts = out.LastModified != nil && !c.Gaps().Contain(*out.LastModified)
			return nil
		}
		// A version from a gap may also be unreadable, such as one with a customer's key.
		if refusal, ok := errors.AsType[*smithyhttp.ResponseError](err); ok && refusal.HTTPStatusCode()/100 == 4 {
			id = refusal.Response.Header.Get("X-Amz-Version-Id")
			return nil
		}
		return err
	})
	return id, counts, err
}

// listAroundGaps is List for a client with gaps. Its token is the last key.
func (c *Client) listAroundGaps(ctx context.Context, q Query) (page Page, err error) {
	if q.Delimiter != "" {
		return page, honeyant.E("bucket.List", honeyant.Unsupported, c.location.String(), errors.New("a client with gaps takes no delimiter"))
	}
	for h, err := range c.Histories(ctx, q.Prefix, cmp.Or(q.Token, q.After)) {
		if err != nil {
			return Page{}, err
		}
		if v, ok := h.Current(c.Gaps()); ok {
			page.Objects = append(page.Objects, v.Object)
		}
		if len(page.Objects) == min(cmp.Or(q.Limit, MaxPage), MaxPage) {
			page.Next = h[0].Key
			break
		}
	}
	return page, nil
}
