package bucket

import (
	"context"
	"errors"
	"fmt"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/honeyant/honeyant"
)

// Delete removes an object. A missing object is not an error. In a bucket with versions, such as
// all of Backblaze's, it removes the object's version. If that is refused, it only hides it.
// A client that locks its uploads always hides. If the object has to stay, the error is ErrKept.
func (c *Client) Delete(ctx context.Context, key string) error {
	err := c.removeOrHide(ctx, key)
	if errors.Is(err, honeyant.Permission) {
		c.options.Refusal.Store(new(Reason(err)))
		return honeyant.E("bucket.Delete", honeyant.Permission, c.location.String()+"/"+key, fmt.Errorf("%w: %w", ErrKept, Reason(err)))
	}
	if err == nil {
		c.options.Refusal.Store(nil)
	}
	return err
}

// DeleteVersion removes a version or a delete marker for good. A missing one is not an error.
func (c *Client) DeleteVersion(ctx context.Context, v Version) error {
	return c.remove(ctx, v.Key, &v.ID)
}

func (c *Client) removeOrHide(ctx context.Context, key string) error {
	if c.options.Retention.Mode == "" && !c.unversioned.Load() {
		out, err := c.stat(ctx, key)
		switch {
		case errors.Is(err, honeyant.NotExist):
			return nil // a deletion would leave a marker
		case err == nil && out.VersionId == nil:
			c.unversioned.Store(true)
		case err == nil:
			err = c.remove(ctx, key, out.VersionId)
			if !errors.Is(err, honeyant.Permission) && !errors.Is(err, honeyant.Invalid) {
				return err
			}
		case !errors.Is(err, honeyant.Permission): // a cap on downloads must not keep objects
			return err
		}
	}
	return c.remove(ctx, key, nil)
}

func (c *Client) remove(ctx context.Context, key string, version *string) error {
	err := c.retry(ctx, request{"bucket.Delete", key, 0, Usage{Deletes: 1}}, func(ctx context.Context) error {
		out, err := c.delete(ctx, &s3.DeleteObjectInput{Bucket: &c.location.Bucket, Key: c.key(key), VersionId: version})
		if err == nil {
			hidden := version == nil && aws.ToBool(out.DeleteMarker)
			c.options.Hides.Store(hidden)
			if hidden {
				c.unversioned.Store(false)
			}
		}
		return err
	})
	if errors.Is(err, honeyant.NotExist) {
		return nil
	}
	return err
}
