package s3

import (
	"errors"
	"io"
	"io/fs"
	"maps"
	"mime"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/rclone/gofakes3"
	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/api/door"
	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/contenttype"
	"github.com/honeyant/honeyant/drive/served"
)

// checkKey refuses keys that cannot be paths. Cleaning them would make two keys one file.
func checkKey(key string) error {
	if strings.HasPrefix(key, "/") {
		return refuse(gofakes3.ErrInvalidArgument, "A key cannot begin with a slash. Remove it from the application's prefix.")
	}
	name := strings.TrimSuffix(key, "/")
	if !fs.ValidPath(name) || name == "." || strings.ContainsRune(name, 0) || access.Own(name) {
		return refuse(gofakes3.ErrInvalidArgument, `A key is a path in UTF-8. No part of it may be empty, ".", ".." or a name of the gateway's own.`)
	}
	for part := range strings.SplitSeq(name, "/") {
		if len(part) > unix.NAME_MAX || len(key) > gofakes3.KeySizeLimit {
			return refuse(gofakes3.ErrKeyTooLong, "A key may have 1,024 bytes, and 255 between two slashes.")
		}
	}
	return nil
}

// object is an open file, or a directory if its key ends with a slash.
type object struct {
	*os.File
	record
	info fs.FileInfo
}

// fresh looks a path up again while a colony says ESTALE: another machine has removed or replaced
// something on the way.
func fresh[T any](look func() (T, error)) (v T, err error) {
	for range tries {
		if v, err = look(); !errors.Is(err, syscall.ESTALE) {
			break
		}
	}
	return v, err
}

func openObject(root *access.View, key string) (*object, error) {
	return fresh(func() (*object, error) { return openOnce(root, key) })
}

func openOnce(root *access.View, key string) (*object, error) {
	name, folder := strings.CutSuffix(key, "/")
	info, err := root.Stat(name)
	if err == nil && (folder && !info.IsDir() || !folder && !info.Mode().IsRegular()) {
		return nil, errNoKey
	}
	var f *os.File
	if err == nil {
		f, err = root.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0) // a pipe may have come since
	}
	if served.Missing(err) && !errors.Is(err, access.ErrLeadsOut) {
		return nil, errNoKey
	}
	if err != nil {
		return nil, err
	}
	o, err := describe(f)
	if err == nil && o.Implied {
		o.Close()
		return nil, errNoKey
	}
	return o, err
}

// describe makes an object of f, or closes f.
func describe(f *os.File) (*object, error) {
	info, err := door.Stat(f)
	o := &object{File: f, info: info}
	if err == nil {
		o.record, err = readRecord(f, "", info)
	}
	if err != nil {
		o.Close()
		return nil, err
	}
	return o, nil
}

// matches reports whether a list of ETags names etag. Clients may leave the quotes out.
func matches(list, etag string) bool {
	return slices.ContainsFunc(strings.Split(list, ","), func(tag string) bool {
		tag = strings.Trim(tag, `" `)
		return tag == "*" || tag == strings.Trim(etag, `"`)
	})
}

var laterRange = regexp.MustCompile(`^bytes=0*[1-9]`)

func (c *call) getObject() error {
	o, err := c.openToRead(c.key)
	if err != nil {
		return err
	}
	defer o.Close()
	for _, name := range []string{"If-Match", "If-None-Match"} {
		if matches(c.r.Header.Get(name), o.ETag) {
			c.r.Header.Set(name, o.ETag) // net/http insists on the quotes
		}
	}
	if asked := c.r.Header.Get("Range"); !strings.HasPrefix(asked, "bytes=") || strings.Contains(asked, ",") {
		c.r.Header.Del("Range") // S3 ignores other units, and several ranges
	}
	w := &content{ResponseWriter: c.w, header: c.objectHeaders(o), modified: o.info.ModTime()}
	if c.query.Has("partNumber") {
		if w.partSums, err = c.selectPart(o, w.header); err != nil {
			return err
		}
	}
	if o.Size == 0 && laterRange.MatchString(c.r.Header.Get("Range")) { // ServeContent would ignore it
		return errRange
	}
	// With this header ServeContent would leave the length out.
	w.encoding = w.header["Content-Encoding"]
	w.header.Del("Content-Encoding")
	c.Pause()
	served.Send(w, c.r, o.File, o.info)
	return w.err
}

func (c *call) objectHeaders(o *object) http.Header {
	h := http.Header{"Etag": {o.ETag}, "Content-Type": {contenttype.Default}, "X-Content-Type-Options": {"nosniff"}}
	if kind, ok := contenttype.ByName(c.key, ""); ok {
		h.Set("Content-Type", kind)
	}
	for name, value := range o.Headers {
		if strings.HasPrefix(name, metaPrefix) {
			h[strings.ToLower(name)] = []string{value} // boto passes the spelling on
		}
	}
	for _, name := range contentHeaders {
		for _, value := range []string{o.Headers[name], c.query.Get("response-" + strings.ToLower(name))} {
			if value != "" {
				h.Set(name, value)
			}
		}
	}
	c.tellExpiry(h, arrival(o.info))
	if len(o.Tags) > 0 && !c.guest() {
		h.Set("X-Amz-Tagging-Count", strconv.Itoa(len(o.Tags)))
	}
	if c.r.Header.Get("X-Amz-Checksum-Mode") == "ENABLED" {
		o.setChecksums(h)
	}
	if !isPlayed(h.Get("Content-Type")) {
		h.Set("Content-Security-Policy", "sandbox") // an uploaded page must not run with the drive's login
	}
	return h
}

// isPlayed reports whether browsers give a type to a viewer that runs no script of the site. Those
// do not work in a sandbox. The uploader chooses the type, so anything doubtful does not count: of
// a list browsers take the last, and they run any "+xml".
func isPlayed(contentType string) bool {
	kind, _, err := mime.ParseMediaType(contentType)
	if err != nil || strings.Contains(contentType, ",") || strings.HasSuffix(kind, "xml") {
		return false
	}
	return strings.HasPrefix(kind, "video/") || strings.HasPrefix(kind, "audio/") || kind == "application/ogg" || kind == "application/pdf"
}

func (r record) setChecksums(h http.Header) {
	for name, value := range r.Checksums {
		if checksums[name] != nil {
			h.Set(name, value)
			h.Set(typeHeader, checksumType(value))
		}
	}
}

// content holds back the errors of http.ServeContent, which S3 tells in XML.
type content struct {
	http.ResponseWriter
	header   http.Header
	modified time.Time
	encoding []string
	partSums map[string]string // of the range, if it is a part
	err      error
}

func (w *content) Header() http.Header { return w.header }

func (w *content) WriteHeader(status int) {
	switch status {
	case http.StatusPreconditionFailed:
		w.err = errCondition
	case http.StatusRequestedRangeNotSatisfiable:
		w.err = errRange
	default:
		if status != http.StatusOK { // clients would compare them with the body
			maps.DeleteFunc(w.header, func(name string, _ []string) bool { return checksums[name] != nil })
		}
		for name, value := range w.partSums {
			if status == http.StatusPartialContent && checksums[name] != nil {
				w.header.Set(name, value)
			}
		}
		if status == http.StatusNotModified { // ServeContent drops it
			w.header.Set("Last-Modified", w.modified.UTC().Format(http.TimeFormat))
		}
		if w.encoding != nil {
			w.header["Content-Encoding"] = w.encoding
		}
		maps.Copy(w.ResponseWriter.Header(), w.header)
		w.ResponseWriter.WriteHeader(status)
	}
}

func (w *content) Write(p []byte) (int, error) {
	if w.err != nil {
		return 0, w.err
	}
	return w.ResponseWriter.Write(p)
}

// ReadFrom lets the gateway's writer do the reading, under the deadline file_read.
func (w *content) ReadFrom(r io.Reader) (int64, error) { return io.Copy(w.ResponseWriter, r) }
