package s3

import (
	"io/fs"
	"os"
	"path"
	"strings"

	"github.com/rclone/gofakes3"

	"github.com/honeyant/honeyant/gateway/internal/access"
)

var errAnonymous = denied("This is not public; sign the request.")

func (c *call) anonymous() bool { return c.login.User == "" }

// standing is how a request relates to its bucket.
type standing struct {
	user      string // "" without a signature
	publisher string // who gave the bucket the ACL public-read, or ""
}

func standingIn(bucket *access.View, user string) (s standing, err error) {
	s.user = user
	err = aclSetting.load(bucket, &s.publisher)
	return s, err
}

// guest reports whether the request gets only what is public.
func (s standing) guest() bool { return s.user == "" || s.publisher != "" && s.publisher != s.user }

func (s standing) notPublic() error {
	if s.user == "" {
		return errAnonymous
	}
	return denied(s.publisher + " gave this bucket the ACL public-read, which leaves other users only what is public.")
}

// saveACL makes the user the bucket's publisher, or leaves it without one.
func (s standing) saveACL(bucket *access.View, public bool) error {
	switch {
	case public == (s.publisher != ""):
		return nil
	case public:
		return aclSetting.save(bucket, s.user)
	}
	return aclSetting.save(bucket, nil)
}

// admit judges a guest's request. openToRead judges the object.
func (c *call) admit(op operation) error {
	if op.public == "" {
		return c.notPublic()
	}
	for name := range c.query {
		if c.anonymous() && strings.HasPrefix(name, "response-") {
			return refuse(gofakes3.ErrInvalidRequest, "%s needs a signature.", name)
		}
	}
	if op.public == getObject {
		return nil
	}
	return c.anybodyMay(op.public, c.bucket)
}

// anybodyMay asks the bucket's policy and ACL.
func (c *call) anybodyMay(action, resource string) error {
	p, err := c.policy()
	allowed := p.allows(action, resource, c.query.Get("prefix")) || action != getObject && c.publisher != ""
	if err == nil && !allowed {
		return c.notPublic()
	}
	return err
}

// openToRead opens the request's object, if the request may read it.
func (c *call) openToRead() (*object, error) {
	o, err := openObject(c.root, c.key)
	if !c.guest() {
		return o, err
	}
	refusal := c.admitTo(o, err)
	if err == nil && refusal != nil {
		o.Close()
	}
	return o, refusal
}

// admitTo judges a guest's read of what openObject has returned. Only those who may list or read
// learn that a key is missing.
func (c *call) admitTo(o *object, openErr error) error {
	if openErr != nil && c.anybodyMay(listBucket, c.bucket) == nil {
		return openErr
	}
	if openErr != nil || o.Public != c.publicAs(true) {
		if err := c.anybodyMay(getObject, c.bucket+"/"+c.key); err != nil {
			return err
		}
	}
	if openErr == nil && !c.worldReadable(o.File, o.info) {
		return denied("The modes of the file and its directories must let others read it.")
	}
	return openErr
}

// worldReadable reports whether any user of a mount could read f, from the bucket down. Whoever may
// write a bucket's directory can set its policy, and must gain nothing by that.
func (c *call) worldReadable(f *os.File, info fs.FileInfo) bool {
	name, inside := strings.CutPrefix(f.Name()+"/", c.root.Name()+"/")
	return inside && info.Mode()&0o004 != 0 && worldSearchable(c.root, path.Dir(path.Clean(name)))
}

func worldSearchable(in *access.View, name string) bool {
	if info, err := in.Stat("."); err != nil || info.Mode()&0o001 == 0 {
		return false
	}
	if name == "." {
		return true
	}
	first, rest, _ := strings.Cut(name, "/")
	below, err := in.Sub(first)
	if err != nil {
		return false
	}
	defer below.Close()
	return worldSearchable(below, path.Clean(rest))
}
