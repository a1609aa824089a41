package s3

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path"
	"regexp"
	"slices"
	"time"

	"github.com/rclone/gofakes3"

	"github.com/honeyant/honeyant/api/door"
	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/served"
)

// An upload is a directory in the bucket's served.Uploads. It has a manifest, and a file with a
// record for each part.
const (
	manifestName = "upload.json"
	maxParts     = 10_000
	maxUploads   = 10_000             // unfinished, in a bucket
	uploadLife   = 7 * 24 * time.Hour // after the last part
)

type manifest struct {
	Key     string            `json:"key"`
	Began   time.Time         `json:"began"`
	Headers map[string]string `json:"headers,omitempty"`
	Tags    []tag             `json:"tags,omitempty"`
	Public  string            `json:"public,omitempty"`
	Sum     wholeSum          `json:"checksum,omitzero"`

	// minio-go gives its conditions at the start.
	IfMatch     string `json:"if_match,omitempty"`
	IfNoneMatch string `json:"if_none_match,omitempty"`
}

var uploadID = regexp.MustCompile(`^[0-9a-f]{16}[A-Z2-7]{26}$`)

func uploadDir(id string) string { return access.Uploads + "/" + id }

func keepPrivate(dir *os.File) error { return dir.Chmod(0o700) }

func partName(dir string, number int) string { return fmt.Sprintf("%s/%05d", dir, number) }

func (c *call) createUpload() error {
	var sum wholeSum
	r, err := c.described()
	if err == nil {
		err = sum.take(c.r.Header)
	}
	if err != nil {
		return err
	}
	ids, err := c.liveUploads()
	if err != nil {
		return err
	}
	if len(ids) >= maxUploads {
		return refuse(gofakes3.ErrInvalidRequest, "The bucket has %d unfinished uploads; complete or abort some.", maxUploads)
	}
	m := manifest{Key: c.key, Began: time.Now(), Headers: r.Headers, Tags: r.Tags, Public: r.Public, Sum: sum}
	m.IfMatch, m.IfNoneMatch = c.r.Header.Get("If-Match"), c.r.Header.Get("If-None-Match")
	id := fmt.Sprintf("%016x%s", m.Began.UnixNano(), rand.Text()[:26])
	if err := c.root.MkdirAll(uploadDir(id), keepPrivate); err != nil {
		return err
	}
	if err := c.writeWhole(path.Join(uploadDir(id), manifestName), &record{}, func(f *os.File) error { return json.NewEncoder(f).Encode(m) }); err != nil {
		return err
	}
	c.tellAbort(m)
	if sum.Header != "" {
		c.w.Header().Set(algorithmHeader, algorithmOf(sum.Header))
		c.w.Header().Set(typeHeader, sum.kind())
	}
	return c.reply("InitiateMultipartUploadResult", gofakes3.InitiateMultipartUpload{Bucket: c.bucket, Key: c.key, UploadID: gofakes3.UploadID(id)})
}

// writeWhole makes a file of an upload.
func (b bucketDir) writeWhole(name string, r *record, fill func(*os.File) error) error {
	f, err := served.CreateStaged(b.root, served.Beside(name, door.PutPrefix), 0o600)
	if err != nil {
		return err
	}
	defer f.Close()
	if err := fill(f.File); err != nil {
		return err
	}
	return b.finishPlain(f, name, r)
}

func (b bucketDir) readManifest(id string) (m manifest, err error) {
	if !uploadID.MatchString(id) {
		return m, errNoUpload
	}
	text, err := b.root.ReadFile(path.Join(uploadDir(id), manifestName))
	if pruned(err) {
		return m, errNoUpload
	}
	if err == nil {
		err = json.Unmarshal(text, &m)
	}
	return m, err
}

// upload is a request about a multipart upload that has begun.
type upload struct {
	*call
	manifest
	parts   string // their directory
	missing error  // why the request cannot use the upload
}

// findUpload finds the upload that the request names. The request may repeat its ACL and tags.
func (c *call) findUpload() *upload {
	id := c.query.Get("uploadId")
	m, missing := c.readManifest(id)
	switch r, err := c.described(); {
	case missing != nil:
	case m.Key != c.key:
		missing = errNoUpload
	case err != nil, c.r.Header.Get(aclHeader) != "" && r.Public != m.Public, r.Tags != nil && !slices.Equal(r.Tags, m.Tags):
		missing = refuse(gofakes3.ErrInvalidArgument, "The ACL and the tags are set when an upload is created.")
	}
	return &upload{c, m, uploadDir(id), missing}
}

// inUpload makes an operation of one that needs the upload.
func inUpload(handle func(*upload) error) func(*call) error {
	return func(c *call) error {
		u := c.findUpload()
		if u.missing != nil {
			return u.missing
		}
		return handle(u)
	}
}

func (u *upload) putPart() error {
	number, err := u.number("partNumber", 0, maxParts+1)
	if err != nil || number < 1 || number > maxParts {
		return refuse(gofakes3.ErrInvalidArgument, "Parts have the numbers 1 to %d.", maxParts)
	}
	var r record
	fill := func(f *os.File) error { return u.receive(f, &r, u.r.ContentLength) } // a part counts once it is in an object
	copied := u.r.Header.Get(copySource) != ""
	if copied {
		fill = u.copyPart
	}
	switch err := u.writeWhole(partName(u.parts, number), &r, fill); {
	case pruned(err):
		return errNoUpload
	case err != nil:
		return err
	case copied:
		return u.copied("CopyPartResult", r)
	}
	u.stored(r)
	return u.done(http.StatusOK)
}

func (u *upload) abortUpload() error {
	if err := errors.Join(u.removeUpload(u.parts), u.root.SyncDir(access.Uploads)); err != nil {
		return err
	}
	return u.done(http.StatusNoContent)
}

// removeUpload begins with the manifest, so that a crash leaves no upload with half of its parts.
func (b bucketDir) removeUpload(dir string) error {
	if err := b.root.Remove(path.Join(dir, manifestName)); err != nil && !pruned(err) {
		return err
	}
	return b.root.RemoveAll(dir, b.work.Step)
}
