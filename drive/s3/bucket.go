package s3

import (
	"cmp"
	"errors"
	"io"
	"io/fs"
	"net/http"
	"os"
	"slices"
	"strings"
	"syscall"

	"github.com/rclone/gofakes3"

	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/served"
)

func isBucket(name string) bool { return name != "" && name[0] != '.' && checkKey(name) == nil }

// bucketDir changes the files of one bucket. It knows no request.
type bucketDir struct {
	root    *access.View
	commits *commitLocks
	work    served.Work
}

// openBucket leaves it to the caller to close the root.
func (c *call) openBucket(name string) (requesterRole, error) {
	root, err := (*access.View)(nil), fs.ErrNotExist
	if isBucket(name) {
		root, err = fresh(func() (*access.View, error) { return c.top.Sub(name) })
	}
	if served.Missing(err) {
		err = refuse(gofakes3.ErrNoSuchBucket, "There is no bucket %q.", name)
	}
	if err != nil {
		return requesterRole{}, err
	}
	s := requesterRole{bucketDir: bucketDir{root.Staging(), &c.Server.commits, c.Work}, name: name, user: c.login.User}
	if err := aclSetting.load(s.root, &s.publisher); err != nil {
		return requesterRole{}, cmp.Or(err, root.Close())
	}
	return s, nil
}

func (q *request) owner() *gofakes3.UserInfo {
	return &gofakes3.UserInfo{ID: q.login.User, DisplayName: q.login.User}
}

func (c *call) listBuckets() error {
	const maxBuckets = 10_000
	limit, err := c.number("max-buckets", maxBuckets, maxBuckets)
	if err != nil {
		return err
	}
	c.root = c.top
	l := &listing{call: c, prefix: c.query.Get("prefix"), delimiter: "/", after: c.query.Get("continuation-token"), limit: limit, onlyPrefixes: true}
	if len(c.login.Buckets) > 0 {
		l.choose(c.login.Buckets)
	} else if err := l.run(); err != nil {
		return err
	}
	result := gofakes3.Storage{Xmlns: namespace, Owner: c.owner(), Prefix: l.prefix, ContinuationToken: l.next}
	for _, p := range l.prefixes {
		name := strings.TrimSuffix(p.Prefix, "/")
		info, err := c.top.Stat(name)
		if err != nil && !served.Missing(err) {
			return err
		}
		if err == nil && info.IsDir() && isBucket(name) && !strings.Contains(name, "/") {
			result.Buckets = append(result.Buckets, gofakes3.BucketInfo{Name: name, CreationDate: modified(info)})
		}
	}
	return c.reply("ListAllMyBucketsResult", result)
}

// choose fills a page from the given buckets alone, so that not even its token names another.
func (l *listing) choose(buckets []string) {
	for _, name := range slices.Compact(slices.Sorted(slices.Values(buckets))) {
		if name <= l.after || !strings.HasPrefix(name, l.prefix) {
			continue
		}
		if len(l.prefixes) == l.limit {
			l.next = l.after
			return
		}
		l.prefixes, l.after = append(l.prefixes, gofakes3.CommonPrefix{Prefix: name}), name
	}
}

// createBucket never changes a bucket that exists: clients send it before an upload, with the ACL
// that they want for the object.
func (c *call) createBucket() error {
	var config struct {
		Tags []tag `xml:"Tags>Tag"`
	}
	// An upload to a bucket in an unknown host name looks like this request.
	if err := c.decode(document{"CreateBucketConfiguration", maxSetting, maxBucketTags}, &config); err != nil && err != errNoBody {
		return refuse(gofakes3.ErrMalformedXML, "This request makes the bucket %q, but its body is no configuration. %s", c.bucket, hostAdvice)
	}
	public, err := c.cannedACL()
	if err := cmp.Or(err, checkTags(config.Tags, maxBucketTags)); err != nil {
		return err
	}
	made := false
	if c.requesterRole, err = c.openBucket(c.bucket); err != nil {
		if made, err = c.makeBucket(public); err == nil {
			c.requesterRole, err = c.openBucket(c.bucket)
		}
		if err != nil {
			return err
		}
	}
	defer c.root.Close()
	if !made {
		err = c.checkAsAsked(public, config.Tags)
	} else if err = c.saveACL(public); err == nil && config.Tags != nil {
		err = tagsSetting.save(c.root, config.Tags)
	}
	if err != nil {
		return err
	}
	c.w.Header().Set("Location", "/"+c.bucket)
	return c.done(http.StatusOK)
}

// makeBucket makes the directory. made is false if another request was first.
func (c *call) makeBucket(public bool) (made bool, err error) {
	switch {
	case gofakes3.ValidateBucketName(c.bucket) != nil:
		err = refuse(gofakes3.ErrInvalidBucketName, "A bucket's name has 3 to 63 lower-case letters, digits, dots and hyphens.")
	case public:
		err = c.checkOnlyWriter()
	}
	if err == nil {
		err = c.top.MkdirAll(c.bucket, func(*os.File) error {
			made = true
			return nil
		})
	}
	return made, err
}

// checkAsAsked accepts a bucket that exists if it is what the request asks for, as the region
// us-east-1 does. Clients that only make sure of the bucket go on after either refusal.
func (c *call) checkAsAsked(public bool, tags []tag) error {
	if c.guest() {
		return &failure{http.StatusConflict, gofakes3.ErrBucketAlreadyExists, explain(c.notPublic()).message}
	}
	differs := func(text string) error { return &failure{http.StatusConflict, "BucketAlreadyOwnedByYou", text} }
	if c.r.Header.Get(aclHeader) != "" && public != (c.publisher != "") {
		return differs("The bucket exists with another ACL, and stays as it is. To change that: aws s3api put-bucket-acl")
	}
	if tags != nil {
		var has []tag
		if err := tagsSetting.load(c.root, &has); err != nil {
			return err
		}
		if !slices.Equal(has, tags) {
			return differs("The bucket exists with other tags, and stays as it is. To change them: aws s3api put-bucket-tagging")
		}
	}
	return nil
}

func (c *call) getLocation() error {
	return c.reply("LocationConstraint", gofakes3.GetBucketLocation{Xmlns: namespace})
}

func (c *call) deleteBucket() error {
	err := c.top.MayRemove(c.bucket)
	if err == nil { // a refusal changes nothing
		err = c.eachEmptyDir(c.top, c.bucket, func(in *access.View, dir *os.File, _ string) error { return checkPlain(in, dir) })
	}
	if err == nil {
		err = c.root.RemoveAll(access.Uploads, c.Step)
	}
	if err == nil {
		err = c.eachEmptyDir(c.top, c.bucket, func(in *access.View, _ *os.File, name string) error { return in.Rmdir(name) })
	}
	switch {
	case errors.Is(err, syscall.ENOTEMPTY):
		return refuse(gofakes3.ErrBucketNotEmpty, "The bucket has files. If no list shows them, look on a mount.")
	case errors.Is(err, errNotPlain):
		return refuse(gofakes3.ErrInvalidBucketState, "The bucket or a directory in it has an owner, mode, ACL, quota, policy or trash time of its own. Remove it on a mount.")
	case err != nil:
		return err
	}
	if err := c.top.SyncDir("."); err != nil {
		return err
	}
	return c.done(http.StatusNoContent)
}

// eachEmptyDir visits a tree from the bottom up, and fails with ENOTEMPTY at the first file.
func (c *call) eachEmptyDir(in *access.View, name string, visit func(in *access.View, dir *os.File, name string) error) error {
	below, err := in.Sub(name)
	if err != nil {
		return err
	}
	defer below.Close()
	dir, err := below.OpenDir(".")
	if err != nil {
		return err
	}
	defer dir.Close()
	for err == nil {
		var entries []fs.DirEntry
		entries, err = dir.ReadDir(1)
		switch {
		case err == io.EOF:
			return errors.Join(visit(in, dir, name), c.Step())
		case err != nil, entries[0].Name() == access.Uploads:
		case entries[0].IsDir() && below.Shows(dir, entries[0].Name()):
			err = c.eachEmptyDir(below, entries[0].Name(), visit)
		default:
			err = syscall.ENOTEMPTY
		}
	}
	return err
}

// unset are the errors by which S3 says that a bucket does not use a feature.
var unset = map[string]gofakes3.ErrorCode{
	"encryption":        gofakes3.ErrServerSideEncryptionConfigurationNotFound,
	"object-lock":       gofakes3.ErrObjectLockConfigurationNotFound,
	"ownershipControls": gofakes3.ErrOwnershipControlsNotFound,
	"publicAccessBlock": gofakes3.ErrNoSuchPublicAccessBlockConfiguration,
	"replication":       "ReplicationConfigurationNotFoundError",
	"website":           gofakes3.ErrNoSuchWebsiteConfiguration,
}

// unconfigured answers questions about features that are always off, and refuses the rest.
func (a *answer) unconfigured(op string) error {
	switch op {
	case "GET bucket versioning":
		return a.reply("VersioningConfiguration", struct{}{})
	case "GET bucket accelerate":
		return a.reply("AccelerateConfiguration", struct{}{})
	case "GET bucket logging":
		return a.reply("BucketLoggingStatus", struct{}{})
	case "GET bucket notification":
		return a.reply("NotificationConfiguration", struct{}{})
	case "GET object retention", "GET object legal-hold":
		return refuse(gofakes3.ErrInvalidRequest, "Bucket is missing Object Lock Configuration") // clients look for these words
	case "GET bucket requestPayment":
		return a.reply("RequestPaymentConfiguration", struct{ Payer string }{"BucketOwner"})
	}
	if code, ok := unset[strings.TrimPrefix(op, "GET bucket ")]; ok {
		return &failure{http.StatusNotFound, code, "The bucket has no such configuration."}
	}
	return refuse(gofakes3.ErrNotImplemented, "%q is not supported; see: honeyant gateway help s3", op)
}
