package s3

import (
	"cmp"
	"crypto/md5"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"
	"unicode/utf8"

	"github.com/rclone/gofakes3"
	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/drive/access"
)

const (
	maxHeaders = 3000 // bytes of JSON, within smallAttributes
	metaPrefix = "X-Amz-Meta-"
	emptyETag  = `"d41d8cd98f00b204e9800998ecf8427e"`
)

// record is what S3 knows of a file beyond its bytes. It counts only while size and time are the
// file's: other programs change files without knowing of it.
type record struct {
	Size      int64             `json:"size,omitempty"`
	Time      int64             `json:"mtime,omitempty"`
	ETag      string            `json:"etag,omitempty"`
	Headers   map[string]string `json:"headers,omitempty"`
	Checksums map[string]string `json:"checksums,omitempty"` // by header
	Upload    string            `json:"upload,omitempty"`    // the multipart upload that made it
	Parts     []part            `json:"parts,omitempty"`     // of that upload, as far as they fit
	Tags      []tag             `json:"tags,omitempty"`
	Public    string            `json:"public,omitempty"` // see publicAs

	Implied bool `json:"implied,omitempty"` // a directory made for a key; it goes with its last key
	Folder  bool `json:"folder,omitempty"`  // a directory that is a key itself
}

// readRecord returns the record of f, or of the entry name if f is its directory.
func readRecord(f *os.File, name string, info fs.FileInfo) (r record, err error) {
	text, err := attribute(f, name, access.S3Record)
	if err != nil && !errors.Is(err, unix.EACCES) && !errors.Is(err, unix.ENOENT) {
		return r, err
	}
	if json.Unmarshal(text, &r) != nil {
		r = record{}
	}
	if info.IsDir() {
		r.Size, r.ETag = 0, emptyETag
	} else if r.ETag == "" || r.Size != info.Size() || r.Time != info.ModTime().UnixNano() {
		r = record{Size: info.Size(), ETag: opaqueETag(info)}
	}
	return r, nil
}

// opaqueETag stands for content whose MD5 is unknown. The suffix keeps clients from comparing it
// with one.
func opaqueETag(info fs.FileInfo) string {
	return fmt.Sprintf(`"%x-1"`, md5.Sum(fmt.Append(nil, info.Sys().(*syscall.Stat_t).Ino, info.ModTime().UnixNano(), info.Size())))
}

func (r record) write(f *os.File) error {
	text, err := json.Marshal(r)
	for _, fewer := range [][]part{runs(r.Parts), nil} {
		if len(text) > smallAttributes {
			r.Parts = fewer
			text, err = json.Marshal(r)
		}
	}
	if err != nil {
		return err
	}
	return setAttribute(f, access.S3Record, text)
}

// modified has whole seconds, to agree with the header Last-Modified.
func modified(info fs.FileInfo) gofakes3.ContentTime {
	return gofakes3.NewContentTime(info.ModTime().Truncate(time.Second))
}

var contentHeaders = []string{"Cache-Control", "Content-Disposition", "Content-Encoding", "Content-Language", "Content-Type", "Expires"}

// described returns a record with what the request's headers say of a new object.
func (c *call) described() (r record, err error) {
	public, aclErr := c.cannedACL()
	headers, headersErr := storedHeaders(c.r.Header)
	tags, tagsErr := parseTags(c.r.Header.Get(taggingHeader))
	return record{Headers: headers, Tags: tags, Public: c.publicAs(c.key, public)}, cmp.Or(aclErr, headersErr, tagsErr)
}

// storedHeaders picks the headers that are kept with an object.
func storedHeaders(h http.Header) (map[string]string, error) {
	kept := map[string]string{}
	for name, values := range h {
		if !strings.HasPrefix(name, metaPrefix) && !slices.Contains(contentHeaders, name) {
			continue
		}
		value := strings.Join(values, ",")
		if !utf8.ValidString(value) {
			return nil, refuse(gofakes3.ErrInvalidArgument, "%s is not UTF-8.", name)
		}
		if name == "Content-Encoding" {
			if value = strings.Trim(strings.Replace(value, "aws-chunked", "", 1), ", "); value == "" {
				continue
			}
		}
		kept[name] = value
	}
	text, err := json.Marshal(kept)
	if len(text) > maxHeaders {
		return nil, refuse(gofakes3.ErrMetadataTooLarge, "An object's headers may have %d bytes.", maxHeaders)
	}
	return kept, err
}
