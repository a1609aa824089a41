// Some signatures of S3 do not cover the host, so a request cannot say which site it was made for.
// It is certain to be meant for this one only if its key finds no such bucket at any other.

package access

import (
	"context"
	"errors"
	"io/fs"
	"os"

	"github.com/honeyant/honeyant/drive/users"
)

// BucketElsewhere reports whether a key reaches a bucket of this name in a directory besides own.
// With making, it is enough that the key could make one there.
func BucketElsewhere(own string, key users.Key, bucket string, making bool) (bool, error) {
	for door, life := range doors.Range {
		d := door.(*FrontEnd)
		if !d.Buckets || d.Dir == own || life.(context.Context).Err() != nil {
			continue
		}
		there, err := d.Visitor.Users.S3Key(key.ID)
		if err != nil {
			return false, err
		}
		if there.Secret != key.Secret || RealPath(d.Dir) == RealPath(own) {
			continue
		}
		found, err := d.hasBucket(there.User, bucket, making)
		if found || err != nil {
			return found, err
		}
	}
	return false, nil
}

func (d *FrontEnd) hasBucket(user, bucket string, making bool) (bool, error) {
	known, err := protected.current()
	if err != nil {
		return false, err
	}
	top := RealPath(d.Dir)
	r, err := newRules(context.Background(), top, d.Dir, Visitor{Name: user, Users: d.Visitor.Users}, known)
	if err != nil || r.granted(join(top, bucket)) < pass {
		return false, err
	}
	_, err = os.Lstat(join(top, bucket))
	return making || !errors.Is(err, fs.ErrNotExist), nil
}
