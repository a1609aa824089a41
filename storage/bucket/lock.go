package bucket

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
)

// The modes of Object Lock.
const (
	Compliance = "COMPLIANCE" // nobody can lift the lock
	Governance = "GOVERNANCE" // a key with the right to bypass it can
)

// Retention is how uploads are locked. The zero value is not at all.
type Retention struct {
	Mode string `json:"mode,omitempty"`
	Days int    `json:"days,omitempty"`
}

// Period returns the days as a duration.
func (r Retention) Period() time.Duration { return time.Duration(r.Days) * 24 * time.Hour }

// Lock is the lock of one version. The zero value is none.
type Lock struct {
	Mode  string
	Until time.Time
}

// ObjectLock reports whether the bucket has Object Lock, and returns its default retention.
func (c *Client) ObjectLock(ctx context.Context) (enabled bool, r Retention, err error) {
	err = c.retry(ctx, request{"bucket.ObjectLock", "", 0, Usage{Reads: 1}}, func(ctx context.Context) error {
		var config struct {
			ObjectLockEnabled string
			Default           struct {
				Mode        string
				Days, Years int
			} `xml:"Rule>DefaultRetention"`
		}
		err := c.getDocument(ctx, url.Values{"object-lock": {""}}, &config)
		if lacksObjectLock(err) {
			return nil
		}
		if err != nil {
			return err
		}
		enabled = config.ObjectLockEnabled == "Enabled"
		if mode := strings.ToUpper(config.Default.Mode); mode == Compliance || mode == Governance {
			r = Retention{mode, config.Default.Days + 365*config.Default.Years}
		}
		return nil
	})
	return enabled, r, err
}

// lacksObjectLock does not take a proxy's 404 for an answer.
func lacksObjectLock(err error) bool {
	switch statusOf(err) {
	case http.StatusNotImplemented, http.StatusMethodNotAllowed:
		return true
	case http.StatusNotFound, http.StatusBadRequest:
		return strings.Contains(strings.ReplaceAll(err.Error(), " ", ""), "ObjectLock")
	}
	return false
}

// LockOf returns a version's lock. A key without s3:GetObjectRetention sees none.
func (c *Client) LockOf(ctx context.Context, v Version) (Lock, error) {
	out, err := c.statVersion(ctx, v.Key, &v.ID)
	if err != nil {
		return Lock{}, err
	}
	return Lock{strings.ToUpper(string(out.ObjectLockMode)), aws.ToTime(out.ObjectLockRetainUntilDate)}, nil
}

// Retain sets or extends a version's lock. Call it only if the bucket has Object Lock: a server
// that does not know the request may take it for an upload.
func (c *Client) Retain(ctx context.Context, v Version, l Lock) error {
	const format = `<Retention xmlns="http://s3.amazonaws.com/doc/2006-03-01/"><Mode>%s</Mode><RetainUntilDate>%s</RetainUntilDate></Retention>`
	document := fmt.Sprintf(format, l.Mode, l.Until.UTC().Format(time.RFC3339))
	return c.retry(ctx, request{"bucket.Retain", v.Key, 0, Usage{Writes: 1}}, func(ctx context.Context) error {
		in := &s3.PutObjectInput{Bucket: &c.location.Bucket, Key: c.key(v.Key), Body: strings.NewReader(document),
			ContentType: aws.String("application/xml"), ContentMD5: contentMD5([]byte(document))}
		_, err := c.put(ctx, in, withQuery(url.Values{"retention": {""}, "versionId": {v.ID}}, ""))
		return err
	})
}
