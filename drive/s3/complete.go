package s3

import (
	"cmp"
	"crypto/md5"
	"encoding/hex"
	"fmt"
	"io"
	"net/http"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	xml "github.com/minio/xxml"
	"github.com/rclone/gofakes3"

	"github.com/honeyant/honeyant/api/door"
)

const heartbeat = 5 * time.Second // of a long completion, copy or deletion

// element is XML whose name varies, such as ChecksumCRC32.
type element struct {
	XMLName xml.Name
	Value   string `xml:",chardata"`
}

// checksumElements returns them as S3's XML has them.
func checksumElements(sums map[string]string) (all []element) {
	for header, value := range sums {
		if checksums[header] != nil && value != "" {
			all = append(all, element{xml.Name{Local: "Checksum" + algorithmOf(header)}, value})
		}
	}
	return all
}

// checksumXML also names the type.
func (r record) checksumXML() []element {
	all := checksumElements(r.Checksums)
	if len(all) > 0 {
		all = append(all, element{xml.Name{Local: "ChecksumType"}, checksumType(all[0].Value)})
	}
	return all
}

// namedPart is a part as a completion names it.
type namedPart struct {
	PartNumber int
	ETag       string
	More       []element `xml:",any"`
}

func (u *upload) completeUpload() error {
	if err := u.Sum.take(u.r.Header); err != nil {
		return err
	}
	var request struct {
		Parts []namedPart `xml:"Part"`
	}
	if err := u.decode(document{"CompleteMultipartUpload", maxList, maxParts}, &request); err != nil {
		return err
	}
	r := record{Headers: u.Headers, Tags: u.Tags, Public: u.Public, Upload: u.query.Get("uploadId")}
	if o, err := u.object(u.key); err == nil && o.Upload == r.Upload && uploadID.MatchString(r.Upload) { // the first answer was lost
		if err := u.syncNearest(path.Dir(u.key)); err != nil {
			return err
		}
		return u.completed(o.record)
	}
	if u.missing != nil {
		return u.missing
	}
	size, err := u.checkParts(request.Parts, &r)
	if err != nil {
		return err
	}
	for i := range request.Parts {
		request.Parts[i].More = nil
	}
	u.release() // joining may take long
	if want := u.r.Header.Get("X-Amz-Mp-Object-Size"); want != "" && want != strconv.FormatInt(size, 10) {
		return refuse(gofakes3.ErrInvalidRequest, "The parts have %d bytes, not %s.", size, want)
	}
	u.r.Header.Set("If-Match", cmp.Or(u.r.Header.Get("If-Match"), u.IfMatch))
	u.r.Header.Set("If-None-Match", cmp.Or(u.r.Header.Get("If-None-Match"), u.IfNoneMatch))
	if err := u.store(&r, func(f *os.File, replaced int64) error { return u.join(f, request.Parts, min(replaced, size)) }); err != nil {
		return err
	}
	return u.completed(r)
}

func (u *upload) completed(r record) error {
	u.removeUpload(u.parts) // the object is safe, and what stays expires
	u.w.Header().Set("ETag", r.ETag)
	return u.reply("CompleteMultipartUploadResult", struct {
		Location, Bucket, Key, ETag string
		Checksum                    []element
	}{u.address(u.r.URL.Path), u.bucket, u.key, r.ETag, r.checksumXML()})
}

// eachPart opens the parts in turn.
func (u *upload) eachPart(named []namedPart, visit func(namedPart, *object) error) error {
	for _, n := range named {
		o, err := openObject(u.root, partName(u.parts, n.PartNumber))
		if err == nil {
			if err = errNoKey; strings.Trim(n.ETag, `"`) == strings.Trim(o.ETag, `"`) {
				err = visit(n, o)
			}
			o.Close()
		}
		if err == errNoKey {
			return refuse(gofakes3.ErrInvalidPart, "Part %d is missing, or has another ETag or checksum.", n.PartNumber)
		}
		if err := cmp.Or(err, u.beat()); err != nil {
			return err
		}
	}
	return nil
}

// checkParts compares the parts with what the client says of them, and gives r their sums.
func (u *upload) checkParts(named []namedPart, r *record) (size int64, err error) {
	if len(named) == 0 {
		return 0, refuse(gofakes3.ErrMalformedXML, "The request names no part.")
	}
	for i := 1; i < len(named); i++ {
		if named[i].PartNumber <= named[i-1].PartNumber {
			return 0, refuse(gofakes3.ErrInvalidPartOrder, "Name the parts in ascending order.")
		}
	}
	etags := md5.New()
	err = u.eachPart(named, func(n namedPart, o *object) (err error) {
		for _, e := range slices.DeleteFunc(n.More, func(e element) bool { return e.Value == "" }) {
			if algorithm, ok := strings.CutPrefix(e.XMLName.Local, "Checksum"); ok {
				if sum, err := u.sumOf(o, headerOf(algorithm)); sum != e.Value {
					return cmp.Or[error](err, errNoKey)
				}
			}
		}
		p := part{Size: o.Size}
		if u.Sum.Header != "" {
			p.Sum, err = u.sumOf(o, u.Sum.Header)
		}
		sum, _ := hex.DecodeString(strings.Trim(n.ETag, `"`)) // up to the hyphen of a copied part
		etags.Write(sum)
		r.Parts, size = append(r.Parts, p), size+p.Size
		return err
	})
	if err != nil {
		return 0, err
	}
	r.ETag = fmt.Sprintf(`"%x-%d"`, etags.Sum(nil), len(named))
	r.Checksums, err = u.Sum.verify(r.Parts)
	return size, err
}

func (u *upload) join(f *os.File, named []namedPart, staged int64) error {
	if err := door.Stage(f, staged); err != nil {
		return err
	}
	return u.eachPart(named, func(_ namedPart, o *object) error { return u.copyFrom(f, o, o.Size) })
}

// beat is Step for work that may outlast the client's patience. Clients expect spaces, and then a
// result or an error.
func (a *answer) beat() error {
	if a.spoke.IsZero() {
		a.spoke = time.Now()
	}
	if time.Since(a.spoke) > heartbeat {
		a.start(http.StatusOK)
		io.WriteString(a.w, " ")
		http.NewResponseController(a.w).Flush()
		a.spoke = time.Now()
	}
	return a.work.Step()
}
