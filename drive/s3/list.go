package s3

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"path"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/rclone/gofakes3"

	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/served"
)

// listing is one page of keys in the making.
type listing struct {
	*call
	prefix, delimiter string
	after             string // keys up to this one are done
	limit             int
	began             uint64 // of the first page, by the sorter's clock; 0 if this is it
	onlyPrefixes      bool

	objects  []*gofakes3.Content
	prefixes []gofakes3.CommonPrefix
	next     string // the marker for the next page, "" if there is none
}

// beyond sorts after each key that begins with what stands before it: UTF-8 has no such byte.
const beyond = "\xff"

var errPageFull = errors.New("the page is full")

func (l *listing) run() error {
	l.began = cmp.Or(l.began, l.sorter.clock.Add(1))
	if common := commonPrefix(l.after, l.prefix, l.delimiter); common != "" {
		l.after = common + beyond
	}
	dir, start := path.Split(l.prefix)
	if l.limit == 0 || dir != "" && checkKey(dir) != nil {
		return nil
	}
	err := l.walk(l.root, path.Clean(dir), dir, start)
	if err == errPageFull {
		l.next = strings.TrimSuffix(l.after, beyond)
		return nil
	}
	return err
}

// commonPrefix returns what a key is listed as if it has the delimiter after the prefix, else "".
func commonPrefix(key, prefix, delimiter string) string {
	rest, ok := strings.CutPrefix(key, prefix)
	i := strings.Index(rest, delimiter)
	if !ok || delimiter == "" || i < 0 {
		return ""
	}
	return key[:len(prefix)+i+len(delimiter)]
}

func openDirectory(root *access.View, name string) (*object, error) {
	f, err := root.OpenDir(name)
	if err != nil {
		return nil, err
	}
	return describe(f)
}

// walk lists the names that begin with start in the directory of a key that ends with a slash. The
// directory is called name in the view, so that no path is walked twice.
func (l *listing) walk(in *access.View, name, key, start string) error {
	if key+beyond <= l.after {
		return nil
	}
	here, err := in.Sub(name)
	if err != nil {
		return unlessGone(err)
	}
	defer here.Close()
	dir, err := openDirectory(here, ".")
	if err != nil {
		return unlessGone(err)
	}
	defer dir.Close()
	if l.guest() && (dir.info.Mode()&0o005 != 0o005 || in == l.root && !l.worldReadable(dir.File, dir.info)) {
		return nil
	}
	from := ""
	if rest, ok := strings.CutPrefix(l.after, key); ok {
		from = cmp.Or(commonPrefix(rest, "", "/"), rest)
	}
	for first := true; first || from != ""; first = false {
		w, err := l.sorter.window(l, dir, key, start, from)
		if err != nil {
			return unlessGone(err)
		}
		var names []string
		names, from = w.page(from)
		if first && start == "" && key > l.after && (dir.Folder || len(names) == 0 && !dir.Implied) {
			if err := l.add(key, dir); err != nil {
				return err
			}
		}
		for _, name := range names {
			if err := l.visit(here, dir, name, key+name); err != nil {
				return err
			}
		}
	}
	return nil
}

// unlessGone drops the error of a name that was removed during the listing. Other errors fail it:
// a client that syncs would delete what a list leaves out.
func unlessGone(err error) error {
	if err == errNoKey || served.Missing(err) || pruned(err) {
		return nil
	}
	return err
}

func (l *listing) visit(here *access.View, dir *object, name, key string) error {
	if !here.Shows(dir.File, name) {
		return nil
	}
	switch common := commonPrefix(key, l.prefix, l.delimiter); {
	case common > l.after:
		if l.full() {
			return errPageFull
		}
		l.prefixes, l.after = append(l.prefixes, gofakes3.CommonPrefix{Prefix: l.encode(common)}), common+beyond
		return nil
	case common != "":
		return nil
	case strings.HasSuffix(key, "/"):
		return l.walk(here, strings.TrimSuffix(name, "/"), key, "")
	case key <= l.after, l.onlyPrefixes:
		return nil
	}
	if err := l.Step(); err != nil {
		return err
	}
	o, err := fresh(func() (*object, error) { return l.look(here, dir, name, key) }) // a key that is replaced is not gone
	if err != nil {
		return unlessGone(err)
	}
	return l.add(key, o)
}

// look describes an entry of dir, without opening it unless it is a symlink.
func (l *listing) look(here *access.View, dir *object, name, key string) (*object, error) {
	info, err := here.Lstat(name)
	o := &object{info: info}
	switch {
	case err != nil:
	case info.Mode().IsRegular():
		o.record, err = readRecord(dir.File, name, info)
	case info.Mode()&fs.ModeSymlink != 0:
		if o, err = openOnce(l.root, key); err == nil {
			o.Close()
		}
	default:
		err = errNoKey
	}
	return o, err
}

func (l *listing) full() bool { return len(l.objects)+len(l.prefixes) == l.limit }

func (l *listing) add(key string, o *object) error {
	if l.full() {
		return errPageFull
	}
	entry := &gofakes3.Content{Key: l.encode(key), LastModified: modified(o.info), ETag: o.ETag, Size: o.Size, StorageClass: gofakes3.StorageStandard}
	if !l.guest() && (l.query.Get("list-type") != "2" || l.query.Get("fetch-owner") == "true") {
		entry.Owner = l.owner()
	}
	l.objects, l.after = append(l.objects, entry), key
	return nil
}

// encode writes a key as the request wants it.
func (q *request) encode(key string) string {
	if q.query.Get("encoding-type") != "url" {
		return key
	}
	return respell.Replace(url.QueryEscape(key))
}

// readsAlike reports whether XML can hold a text, and URL decoding leaves it as it is.
func readsAlike(text string) bool {
	return !strings.ContainsFunc(text, func(r rune) bool {
		return r == '%' || r == '+' || r < ' ' && r != '\t' && r != '\n' || r >= utf8.RuneError && r <= 0xffff
	})
}

// number returns a parameter of the query, cut down to limit.
func (q *request) number(name string, otherwise, limit int) (int, error) {
	if q.query.Get(name) == "" {
		return otherwise, nil
	}
	n, err := strconv.Atoi(q.query.Get(name))
	if err != nil || n < 0 {
		return 0, refuse(gofakes3.ErrInvalidArgument, "%s must be a number, 0 or more.", name)
	}
	return min(n, limit), nil
}

// list makes the page after the marker, or after the request's token.
func (c *call) list(marker string) (*listing, error) {
	limit, err := c.number("max-keys", maxPage, maxPage)
	if err != nil {
		return nil, err
	}
	l := &listing{call: c, prefix: c.query.Get("prefix"), delimiter: c.query.Get("delimiter"), after: marker, limit: limit}
	if token := c.query.Get("continuation-token"); token != "" {
		var id string
		text, _ := base64.RawURLEncoding.DecodeString(token)
		if _, err := fmt.Sscanf(string(text), tokenFormat, &id, &l.began, &l.after); err != nil {
			return nil, refuse(gofakes3.ErrInvalidArgument, "The continuation token is not one of this server.")
		}
		if id != c.sorter.id {
			l.began = 0
		}
	}
	return l, l.run()
}

const tokenFormat = "%s %d %q"

func (l *listing) result() gofakes3.ListBucketResultBase {
	return gofakes3.ListBucketResultBase{
		Xmlns: namespace, Name: l.bucket, Prefix: l.encode(l.prefix), Delimiter: l.encode(l.delimiter), MaxKeys: int64(l.limit),
		EncodingType: l.query.Get("encoding-type"), IsTruncated: l.next != "", Contents: l.objects, CommonPrefixes: l.prefixes,
	}
}

func (c *call) listObjects() error {
	marker := cmp.Or(c.query.Get("marker"), c.query.Get("start-after"))
	l, err := c.list(marker)
	if err != nil {
		return err
	}
	if c.query.Get("list-type") != "2" {
		page := l.result()
		if readsAlike(l.prefix) { // here some clients decode the prefix, and botocore does not
			page.Prefix = l.prefix
		}
		return c.reply("ListBucketResult", gofakes3.ListBucketResult{ListBucketResultBase: page, Marker: c.encode(marker), NextMarker: c.encode(l.next)})
	}
	next := ""
	if l.next != "" {
		next = base64.RawURLEncoding.EncodeToString(fmt.Appendf(nil, tokenFormat, c.sorter.id, l.began, l.next))
	}
	return c.reply("ListBucketResult", struct {
		gofakes3.ListBucketResultBase
		KeyCount                          int      // also if it is 0, which gofakes3 leaves out
		StartAfter, NextContinuationToken string   `xml:",omitempty"`
		ContinuationToken                 []string // as it was given, also if it is empty
	}{l.result(), len(l.objects) + len(l.prefixes), c.encode(marker), next, c.query["continuation-token"]})
}

// listVersions shows each object as its only version. Tools empty buckets by it.
func (c *call) listVersions() error {
	l, err := c.list(c.query.Get("key-marker"))
	if err != nil {
		return err
	}
	var versions []gofakes3.Version
	for _, o := range l.objects {
		versions = append(versions, gofakes3.Version{Key: o.Key, VersionID: "null", IsLatest: true, LastModified: o.LastModified, Size: o.Size, ETag: o.ETag})
	}
	l.objects = nil
	nextVersion := ""
	if l.next != "" { // loops pass both markers on
		nextVersion = "null"
	}
	return c.reply("ListVersionsResult", struct {
		gofakes3.ListBucketResultBase
		NextKeyMarker, NextVersionIdMarker string `xml:",omitempty"`
		Version                            []gofakes3.Version
	}{l.result(), c.encode(l.next), nextVersion, versions})
}

// respell makes an escaped key read the same to decoders of paths and of queries.
var respell = strings.NewReplacer("%2F", "/", "+", "%20")
