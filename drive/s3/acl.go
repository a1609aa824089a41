package s3

import (
	"crypto/sha256"
	"encoding/hex"
	"net/http"

	"github.com/rclone/gofakes3"

	"github.com/honeyant/honeyant/drive/access"
)

// Folders decide what users reach, in all doors. As in S3, the ACL private only grants nothing: it
// takes no right from another key or a policy.

const (
	aclHeader = "X-Amz-Acl"
	allUsers  = "http://acs.amazonaws.com/groups/global/AllUsers"
)

var errACL = refuse(gofakes3.ErrNotImplemented, "The ACLs are private and public-read. To let somebody else in, make a key: honeyant gateway key NAME")

// cannedACL reports whether the request's header asks that anybody may read.
func (q *request) cannedACL() (public bool, err error) {
	switch q.r.Header.Get(aclHeader) {
	case "", "private", "bucket-owner-read", "bucket-owner-full-control":
		return false, nil
	case "public-read":
		return true, nil
	}
	return false, errACL
}

var errOtherDoors = refuse(gofakes3.ErrNotImplemented, "The ACL public-read cannot hold: others may change this bucket by WebDAV or SFTP. "+
	"Publish it with a bucket policy, which only adds readers: mc anonymous set download")

// checkOnlyWriter refuses public-read for a bucket that others can change through another door.
// The bucket need not exist.
func (c *call) checkOnlyWriter() error {
	only, err := c.top.OnlyWriter(c.bucket, access.Visitor{Name: c.login.User, Users: c.users})
	if err == nil && !only {
		return errOtherDoors
	}
	return err
}

// publicAs returns a record's Public. It is bound to the key, so that a file which is moved or
// copied on a mount is private.
func (s requesterRole) publicAs(key string, public bool) string {
	if !public {
		return ""
	}
	sum := sha256.Sum256([]byte(s.name + "/" + key))
	return hex.EncodeToString(sum[:16])
}

type grant struct {
	Grantee struct {
		Namespace            string `xml:"xmlns:xsi,attr"`
		Type                 string `xml:"xsi:type,attr"`
		ID, DisplayName, URI string `xml:",omitempty"`
	}
	Permission string
}

type accessControl struct {
	Owner  *gofakes3.UserInfo
	Grants []grant `xml:"AccessControlList>Grant"`
}

func (c *call) replyACL(public bool) error {
	var anybody, owner grant
	const schema = "http://www.w3.org/2001/XMLSchema-instance"
	anybody.Permission, anybody.Grantee.Type, anybody.Grantee.URI = "READ", "Group", allUsers
	owner.Permission, owner.Grantee.Type = "FULL_CONTROL", "CanonicalUser"
	owner.Grantee.ID, owner.Grantee.DisplayName = c.login.User, c.login.User
	anybody.Grantee.Namespace, owner.Grantee.Namespace = schema, schema
	grants := []grant{anybody, owner}
	if !public {
		grants = grants[1:]
	}
	return c.reply("AccessControlPolicy", accessControl{c.owner(), grants})
}

// receiveACL reads a canned ACL, or the grants that equal one.
func (c *call) receiveACL() (public bool, err error) {
	var acl accessControl
	err = c.decode(document{"AccessControlPolicy", maxSetting, 10}, &acl)
	switch canned := c.r.Header.Get(aclHeader) != ""; {
	case canned && err == errNoBody:
		return c.cannedACL()
	case err != nil:
		return false, err
	case canned:
		return false, refuse(gofakes3.ErrInvalidRequest, "Give the ACL in the header or in the body, not in both.")
	}
	owned := false
	for _, g := range acl.Grants {
		switch {
		case g.Grantee.URI == allUsers && g.Permission == "READ":
			public = true
		case g.Grantee.URI == "" && g.Grantee.ID == c.login.User && g.Permission == "FULL_CONTROL":
			owned = true
		default:
			return false, errACL
		}
	}
	if !owned {
		return false, errACL
	}
	return public, nil
}

func (c *call) getObjectACL() error {
	o, err := c.object(c.key)
	if err != nil {
		return err
	}
	return c.replyACL(o.Public == c.publicAs(c.key, true))
}

func (c *call) putObjectACL() error {
	public, err := c.receiveACL()
	if err != nil {
		return err
	}
	return c.amend(func(r *record) { r.Public = c.publicAs(c.key, public) }, http.StatusOK)
}

func (c *call) getBucketACL() error { return c.replyACL(c.publisher != "") }

func (c *call) putBucketACL() error {
	public, err := c.receiveACL()
	if err == nil && public {
		err = c.checkOnlyWriter()
	}
	if err == nil {
		err = c.saveACL(public)
	}
	if err != nil {
		return err
	}
	return c.done(http.StatusOK)
}
