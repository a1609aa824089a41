package s3

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/rclone/gofakes3"
)

// part is what a record keeps of one part of an upload, or of several of one size.
type part struct {
	Size int64  `json:"n"`
	More int    `json:"x,omitempty"` // like it, after it
	Sum  string `json:"s,omitempty"` // by the algorithm of the object's checksum
}

// runs returns the parts in less room, without their checksums.
func runs(parts []part) (short []part) {
	for _, p := range parts {
		if last := len(short) - 1; last >= 0 && short[last].Size == p.Size {
			short[last].More += 1 + p.More
		} else {
			short = append(short, part{Size: p.Size, More: p.More})
		}
	}
	return short
}

// parts returns each of them, or none if they are not known.
func (r record) parts() (all []part) {
	total := int64(0)
	for _, p := range r.Parts {
		for i := 0; i <= p.More && len(all) < maxParts; i++ {
			all, total = append(all, p), total+p.Size
		}
	}
	if total != r.Size || slices.ContainsFunc(all, func(p part) bool { return p.Size <= 0 }) { // no range is empty
		return nil
	}
	return all
}

func (r record) sumsOf(p part) map[string]string {
	for header := range r.Checksums {
		if p.Sum != "" && len(r.Checksums) == 1 {
			return map[string]string{header: p.Sum}
		}
	}
	return nil
}

// selectPart turns a request's partNumber into a range, and returns the part's checksums.
func (q *request) selectPart(o *object, h http.Header) (map[string]string, error) {
	parts := o.parts()
	number, err := q.number("partNumber", 0, maxParts+1)
	switch {
	case err != nil || number < 1 || number > max(len(parts), 1):
		return nil, &failure{http.StatusRequestedRangeNotSatisfiable, "InvalidPartNumber", fmt.Sprintf("The object has the parts 1 to %d.", max(len(parts), 1))}
	case len(parts) == 0:
		return nil, nil
	case q.r.Header.Get("Range") != "":
		return nil, refuse(gofakes3.ErrInvalidRequest, "Give either Range or partNumber.")
	}
	first := int64(0)
	for _, p := range parts[:number-1] {
		first += p.Size
	}
	p := parts[number-1]
	h.Set("X-Amz-Mp-Parts-Count", strconv.Itoa(len(parts)))
	q.r.Header.Del("If-Range")
	q.r.Header.Set("Range", fmt.Sprintf("bytes=%d-%d", first, first+p.Size-1))
	return o.sumsOf(p), nil
}

type listedPart struct {
	PartNumber   int
	LastModified gofakes3.ContentTime
	ETag         string `xml:",omitempty"`
	Size         int64
	Checksum     []element
}

// partsPage is one page of an upload's or object's parts.
type partsPage struct {
	PartNumberMarker, NextPartNumberMarker, MaxParts int
	IsTruncated                                      bool
	Part                                             []listedPart
}

// newPartsPage reads the parameters of the page.
func (q *request) newPartsPage() (page partsPage, err error) {
	limit, limitErr := q.number("max-parts", maxPage, maxPage)
	marker, markerErr := q.number("part-number-marker", 0, maxParts)
	return partsPage{PartNumberMarker: marker, MaxParts: limit}, cmp.Or(limitErr, markerErr)
}

// wants reports whether the part with this number belongs on the page.
func (p *partsPage) wants(number int) bool {
	if number <= p.PartNumberMarker {
		return false
	}
	if p.IsTruncated = len(p.Part) == p.MaxParts; !p.IsTruncated {
		p.NextPartNumberMarker = number
	}
	return !p.IsTruncated
}

func (c *call) getAttributes() error {
	c.query.Set("max-parts", c.r.Header.Get("X-Amz-Max-Parts"))
	c.query.Set("part-number-marker", c.r.Header.Get("X-Amz-Part-Number-Marker"))
	page, pageErr := c.newPartsPage()
	o, err := c.object(c.key)
	if err := cmp.Or(err, pageErr); err != nil {
		return err
	}
	type objectParts struct {
		PartsCount int
		partsPage
	}
	var result struct {
		ETag, StorageClass string `xml:",omitempty"`
		Checksum           *struct{ Sums []element }
		ObjectParts        *objectParts
		ObjectSize         *int64
	}
	for name := range strings.SplitSeq(strings.Join(c.r.Header.Values("X-Amz-Object-Attributes"), ","), ",") {
		switch strings.TrimSpace(name) {
		case "ETag":
			result.ETag = strings.Trim(o.ETag, `"`)
		case "StorageClass":
			result.StorageClass = string(gofakes3.StorageStandard)
		case "ObjectSize":
			result.ObjectSize = &o.Size
		case "Checksum":
			if sums := o.checksumXML(); sums != nil {
				result.Checksum = &struct{ Sums []element }{sums}
			}
		case "ObjectParts":
			if parts := o.parts(); parts != nil && result.ObjectParts == nil {
				for i, p := range parts {
					if page.wants(i + 1) {
						page.Part = append(page.Part, listedPart{PartNumber: i + 1, Size: p.Size, Checksum: checksumElements(o.sumsOf(p))})
					}
				}
				result.ObjectParts = &objectParts{len(parts), page}
			}
		default:
			return refuse(gofakes3.ErrInvalidArgument, "The attributes are ETag, Checksum, ObjectParts, StorageClass and ObjectSize.")
		}
	}
	c.w.Header().Set("Last-Modified", o.info.ModTime().UTC().Format(http.TimeFormat))
	return c.reply("GetObjectAttributesResponse", result)
}
