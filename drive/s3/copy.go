package s3

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/rclone/gofakes3"

	"github.com/honeyant/honeyant/api/door"
)

const copySource = "X-Amz-Copy-Source"

// sourceOf returns what a request copies from.
func sourceOf(h http.Header) (bucket, key string, err error) {
	source, version, _ := strings.Cut(h.Get(copySource), "?versionId=")
	source, err = url.PathUnescape(source)
	if err != nil || version != "" && version != "null" {
		return "", "", refuse(gofakes3.ErrInvalidArgument, "Write the source as BUCKET/KEY, URL-encoded and without a version.")
	}
	bucket, key, _ = strings.Cut(strings.TrimPrefix(source, "/"), "/")
	return bucket, key, checkKey(key)
}

// openSource opens the object to copy from, if it meets the request's conditions.
func (c *call) openSource() (*object, error) {
	if c.r.ContentLength > 0 {
		return nil, errBody
	}
	bucket, key, err := sourceOf(c.r.Header)
	if err != nil {
		return nil, err
	}
	if err := c.mayUse(bucket); err != nil {
		return nil, err
	}
	from, err := c.openBucket(bucket)
	if err != nil {
		return nil, err
	}
	defer from.root.Close()
	o, err := from.openToRead(key)
	if err != nil {
		return nil, err
	}
	// same judges by the ETag or else by the time, if the request gives either.
	same := func(etagHeader, timeHeader string) (is, asked bool) {
		if etags := c.r.Header.Get(copySource + etagHeader); etags != "" {
			return matches(etags, o.ETag), true
		}
		since, err := http.ParseTime(c.r.Header.Get(copySource + timeHeader))
		return err == nil && !modified(o.info).After(since), err == nil
	}
	wanted, asked := same("-If-Match", "-If-Unmodified-Since")
	unwanted, _ := same("-If-None-Match", "-If-Modified-Since")
	if asked && !wanted || unwanted {
		o.Close()
		return nil, errCondition
	}
	return o, nil
}

// copyFrom appends size bytes of o to f.
func (b bucketDir) copyFrom(f *os.File, o *object, size int64) error {
	n, err := b.work.Copy(f, o.File, size)
	if err != nil {
		return err
	}
	now, err := o.Stat()
	if err == nil && (n != size || size > 0 && opaqueETag(now) != opaqueETag(o.info)) {
		return refuse(gofakes3.ErrSlowDown, "The source changed while it was copied; try again.")
	}
	return err
}

// replaces reads a directive of a copy.
func (q *request) replaces(what string) (bool, error) {
	directive := q.r.Header.Get("X-Amz-" + what + "-Directive")
	if directive != "" && directive != "COPY" && directive != "REPLACE" {
		return false, refuse(gofakes3.ErrInvalidArgument, "A directive is COPY or REPLACE.")
	}
	return directive == "REPLACE", nil
}

func (c *call) copyObject() error {
	var whole wholeSum
	r, err := c.described()
	newHeaders, headersErr := c.replaces("Metadata")
	newTags, tagsErr := c.replaces("Tagging")
	if err := cmp.Or(err, headersErr, tagsErr, whole.take(c.r.Header)); err != nil {
		return err
	}
	o, err := c.openSource()
	if err != nil {
		return err
	}
	defer o.Close()
	changes := newHeaders || newTags || cmp.Or(whole.Header, c.r.Header.Get(aclHeader), c.r.Header.Get("X-Amz-Storage-Class")) != ""
	if bucket, key, _ := sourceOf(c.r.Header); bucket == c.bucket && key == c.key && !changes {
		return refuse(gofakes3.ErrInvalidRequest, "This copy of an object to itself changes nothing. To replace its headers, give the metadata directive REPLACE.")
	}
	r.ETag, r.Checksums, r.Parts = o.ETag, o.Checksums, o.Parts
	if !newHeaders {
		r.Headers = o.Headers
	}
	if !newTags {
		r.Tags = o.Tags
	}
	if whole.Header != "" {
		sum, err := c.sumOf(o, whole.Header)
		if err != nil || cmp.Or(whole.want, sum) != sum {
			return cmp.Or(err, badDigest(whole.Header))
		}
		r.Checksums, r.Parts = map[string]string{whole.Header: sum}, runs(o.Parts)
	}
	err = c.store(&r, func(f *os.File, replaced int64) error {
		if err := door.Stage(f, min(replaced, o.Size)); err != nil {
			return err
		}
		return c.copyFrom(f, o, o.Size)
	})
	if err != nil {
		return err
	}
	c.w.Header().Set("ETag", r.ETag)
	return c.copied("CopyObjectResult", r)
}

func (a *answer) copied(name string, r record) error {
	return a.reply(name, struct {
		ETag         string
		LastModified gofakes3.ContentTime
		Checksum     []element
	}{r.ETag, gofakes3.NewContentTime(time.Unix(r.Time/1e9, 0)), r.checksumXML()})
}

// copyPart writes the range that the request names to f.
func (u *upload) copyPart(f *os.File) error {
	o, err := u.openSource()
	if err != nil {
		return err
	}
	defer o.Close()
	first, last := int64(0), o.Size-1
	if text := u.r.Header.Get(copySource + "-Range"); text != "" {
		_, err := fmt.Sscanf(text+"\n", "bytes=%d-%d\n", &first, &last)
		if err != nil || first < 0 || first > last {
			return refuse(gofakes3.ErrInvalidArgument, "Write the range as bytes=FIRST-LAST.")
		}
		if last >= o.Size {
			return refuse(gofakes3.ErrInvalidRange, "The source has only %d bytes.", o.Size)
		}
	}
	if _, err := o.Seek(first, io.SeekStart); err != nil {
		return err
	}
	if err := door.Stage(f, last-first+1); err != nil {
		return err
	}
	return u.copyFrom(f, o, last-first+1)
}
