package s3

import (
	"io/fs"
	"net/url"
	"os"
	"path"
	"strings"

	"github.com/rclone/gofakes3"

	"github.com/honeyant/honeyant/drive/access"
)

var errAnonymous = denied("This is not public; sign the request.")

func (q *request) anonymous() bool { return q.login.User == "" }

// requesterRole is how a request relates to a bucket. It decides what guests may read.
type requesterRole struct {
	bucketDir
	name      string // of the bucket
	listed    string // the prefix that the request names
	user      string // "" without a signature
	publisher string // who gave the bucket the ACL public-read, or ""
}

// guest reports whether the request gets only what is public.
func (s requesterRole) guest() bool {
	return s.user == "" || s.publisher != "" && s.publisher != s.user
}

func (s requesterRole) notPublic() error {
	if s.user == "" {
		return errAnonymous
	}
	return denied(s.publisher + " gave this bucket the ACL public-read, which leaves other users only what is public.")
}

// saveACL makes the user the bucket's publisher, or leaves it without one.
func (s requesterRole) saveACL(public bool) error {
	switch {
	case public == (s.publisher != ""):
		return nil
	case public:
		return aclSetting.save(s.root, s.user)
	}
	return aclSetting.save(s.root, nil)
}

// admit judges a guest's request. openToRead judges the object.
func (s requesterRole) admit(op operation, query url.Values) error {
	if op.public == "" {
		return s.notPublic()
	}
	for name := range query {
		if s.user == "" && strings.HasPrefix(name, "response-") {
			return refuse(gofakes3.ErrInvalidRequest, "%s needs a signature.", name)
		}
	}
	if op.public == getObject {
		return nil
	}
	return s.anybodyMay(op.public, s.name)
}

// anybodyMay asks the bucket's policy and ACL.
func (s requesterRole) anybodyMay(action, resource string) error {
	p, err := s.policy()
	allowed := p.allows(action, resource, s.listed) || action != getObject && s.publisher != ""
	if err == nil && !allowed {
		return s.notPublic()
	}
	return err
}

// openToRead opens an object, if the request may read it.
func (s requesterRole) openToRead(key string) (*object, error) {
	o, err := openObject(s.root, key)
	if !s.guest() {
		return o, err
	}
	refusal := s.admitTo(key, o, err)
	if err == nil && refusal != nil {
		o.Close()
	}
	return o, refusal
}

// admitTo judges a guest's read of what openObject has returned. Only those who may list or read
// learn that a key is missing.
func (s requesterRole) admitTo(key string, o *object, openErr error) error {
	if openErr != nil && s.anybodyMay(listBucket, s.name) == nil {
		return openErr
	}
	if openErr != nil || o.Public != s.publicAs(key, true) {
		if err := s.anybodyMay(getObject, s.name+"/"+key); err != nil {
			return err
		}
	}
	if openErr == nil && !s.worldReadable(o.File, o.info) {
		return denied("The modes of the file and its directories must let others read it.")
	}
	return openErr
}

// worldReadable reports whether any user of a mount could read f, from the bucket down. Whoever may
// write a bucket's directory can set its policy, and must gain nothing by that.
func (s requesterRole) worldReadable(f *os.File, info fs.FileInfo) bool {
	name, inside := strings.CutPrefix(f.Name()+"/", s.root.Name()+"/")
	return inside && info.Mode()&0o004 != 0 && worldSearchable(s.root, path.Dir(path.Clean(name)))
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
