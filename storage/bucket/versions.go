package bucket

import (
	"cmp"
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"iter"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
)

// Version is one version of an object. Its time is the server's.
type Version struct {
	Object
	ID      string // "null" if it was stored while the bucket had no versions
	Deleted bool   // it is a delete marker

	latest bool // the server says so
	lowest bool // by the server's order, it is the first upload of its key
}

// History is the versions of one key, newest first.
type History []Version

// versionPage is the answer to ListObjectVersions.
type versionPage struct {
	XMLName       xml.Name
	EncodingType  string
	IsTruncated   bool
	NextKeyMarker string
	NextVersion   string `xml:"NextVersionIdMarker"`
	Elements      []struct {
		XMLName      xml.Name
		Key, ETag    string
		ID           string `xml:"VersionId"`
		Size         int64
		IsLatest     bool
		LastModified time.Time
	} `xml:",any"`
}

func (p *versionPage) decode(key string) string {
	if p.EncodingType == "url" {
		key, _ = url.QueryUnescape(key)
	}
	return key
}

// Histories yields the keys that begin with prefix and sort after a key, which may be empty. That
// includes deleted keys and the versions in gaps. An error ends the sequence. Kinds: Unsupported.
func (c *Client) Histories(ctx context.Context, prefix, after string) iter.Seq2[History, error] {
	return func(yield func(History, error) bool) {
		query := url.Values{"versions": {""}, "prefix": {*c.key(prefix)}, "encoding-type": {"url"}}
		if after != "" {
			query.Set("key-marker", *c.key(after))
		}
		var h History
		for query != nil {
			versions, next, err := c.listVersions(ctx, prefix, query)
			if err != nil {
				yield(nil, err)
				return
			}
			for _, v := range versions {
				if len(h) > 0 && h[0].Key != v.Key {
					if !yield(h.sorted(), nil) {
						return
					}
					h = nil
				}
				if v.Key > after {
					h = append(h, v)
				}
			}
			query = next
		}
		if len(h) > 0 {
			yield(h.sorted(), nil)
		}
	}
}

// sorted keeps the server's order among versions of the same time.
func (h History) sorted() History {
	// Ceph before 18 dates a version by its last renewal. A listing from the latest down is in the
	// order of the uploads all the same.
	for i := len(h) - 1; i >= 0 && h[0].latest; i-- {
		if !h[i].Deleted {
			h[i].lowest = true
			break
		}
	}
	slices.SortStableFunc(h, func(a, b Version) int { return b.Modified.Compare(a.Modified) })
	return h
}

// History returns the versions of one key, if it has any.
func (c *Client) History(ctx context.Context, key string) (History, error) {
	for h, err := range c.Histories(ctx, key, "") {
		if err != nil || h[0].Key == key {
			return h, err
		}
	}
	return nil, nil
}

// listVersions returns one page by key, and the query for the next one or nil.
func (c *Client) listVersions(ctx context.Context, prefix string, query url.Values) (versions []Version, next url.Values, err error) {
	var page versionPage
	err = c.retry(ctx, request{"bucket.Histories", prefix, 0, Usage{Writes: 1}}, func(ctx context.Context) error {
		page = versionPage{}
		err := c.getDocument(ctx, query, &page)
		if statusOf(err) == http.StatusNotImplemented || err == nil && page.XMLName.Local != "ListVersionsResult" {
			return honeyant.E("", honeyant.Unsupported, "", errors.New("the server does not list versions"))
		}
		if err != nil {
			return err
		}
		if page.IsTruncated {
			if next, err = page.next(query); err != nil {
				return err
			}
		}
		versions, err = page.versions(c.location.Prefix, prefix)
		return err
	})
	if err != nil || !page.IsTruncated {
		return versions, nil, err
	}
	return versions, next, nil
}

func (p *versionPage) next(query url.Values) (url.Values, error) {
	next := maps.Clone(query)
	next.Set("key-marker", p.decode(p.NextKeyMarker))
	next.Del("version-id-marker")
	if p.NextVersion != "" {
		next.Set("version-id-marker", p.NextVersion)
	}
	if next.Get("key-marker") == "" || next.Encode() == query.Encode() {
		return nil, errors.New("the server cannot continue its listing")
	}
	return next, nil
}

func (p *versionPage) versions(root, prefix string) (versions []Version, err error) {
	for _, e := range p.Elements {
		deleted := e.XMLName.Local == "DeleteMarker"
		if !deleted && e.XMLName.Local != "Version" {
			continue
		}
		key := p.decode(e.Key)
		if !strings.HasPrefix(key, root+prefix) || e.LastModified.IsZero() {
			return nil, fmt.Errorf("the server lists an unexpected version of %.100q", e.Key)
		}
		o := Object{key[len(root):], e.Size, unquote(&e.ETag), e.LastModified}
		versions = append(versions, Version{Object: o, ID: cmp.Or(e.ID, "null"), Deleted: deleted, latest: e.IsLatest})
	}
	// A server may list all delete markers apart.
	slices.SortStableFunc(versions, func(a, b Version) int { return strings.Compare(a.Key, b.Key) })
	return versions, nil
}

// Versioned reports whether the server gives an object's version an ID.
func (c *Client) Versioned(ctx context.Context, key string) (bool, error) {
	out, err := c.stat(ctx, key)
	return err == nil && out.VersionId != nil && *out.VersionId != "null", err
}
