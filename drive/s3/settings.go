package s3

import (
	"encoding/json"
	"errors"
	"net/http"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/drive/access"
)

// setting is an attribute of a bucket's directory that holds JSON. Each has its own, so that
// gateways never overwrite each other's changes.
type setting string

const (
	aclSetting       setting = access.S3Record + ".publisher" // the user who asked for public-read
	corsSetting      setting = access.S3Record + ".cors"
	lifecycleSetting setting = access.S3Record + ".lifecycle"
	policySetting    setting = access.S3Record + ".policy"
	tagsSetting      setting = access.S3Record + ".tags"
)

// text is nil if the bucket has no such setting.
func (s setting) text(bucket *access.View) ([]byte, error) {
	dir, err := bucket.OpenFile(".", unix.O_PATH|unix.O_DIRECTORY, 0) // that costs a mount no request
	if err != nil {
		return nil, err
	}
	defer dir.Close()
	return attribute(dir, ".", string(s))
}

// load leaves v as it is if the bucket has no such setting.
func (s setting) load(bucket *access.View, v any) error {
	text, err := s.text(bucket)
	if err != nil || text == nil {
		return err
	}
	return json.Unmarshal(text, v)
}

// save removes the setting if v is nil.
func (s setting) save(bucket *access.View, v any) error {
	dir, err := bucket.OpenDir(".")
	if err != nil {
		return err
	}
	defer dir.Close()
	if err := bucket.MayChange(dir); err != nil {
		return err
	}
	var text []byte
	if v != nil {
		text, err = json.Marshal(v)
	}
	if err == nil {
		err = setAttribute(dir, string(s), text)
	}
	if err != nil {
		return err
	}
	return dir.Sync()
}

// set saves a setting of the request's bucket and answers.
func (c *call) set(s setting, v any, status int) error {
	if err := s.save(c.root, v); err != nil {
		return err
	}
	return c.done(status)
}

func (s setting) unset(c *call) error { return c.set(s, nil, http.StatusNoContent) }

// amend changes the record of the request's object and answers.
func (c *call) amend(change func(*record), status int) error {
	err := c.ifUnchanged(c.key, func(*object) bool { return true }, func() error {
		o, err := openObject(c.root, c.key) // again, under the lock
		if err != nil {
			return err
		}
		defer o.Close()
		if err := c.root.MayChange(o.File); err != nil {
			return err
		}
		o.Time = o.info.ModTime().UnixNano()
		change(&o.record)
		if err := o.write(o.File); err != nil {
			return err
		}
		return o.Sync()
	})
	if errors.Is(err, errCondition) {
		return errConflict
	}
	if err != nil {
		return err
	}
	return c.done(status)
}

// object returns what is known of an object.
func (b bucketDir) object(key string) (*object, error) {
	o, err := openObject(b.root, key)
	if err == nil {
		o.Close()
	}
	return o, err
}
