package s3

import (
	"bytes"
	"io"
	"net/http"
	"time"

	xml "github.com/minio/xxml"
	"github.com/rclone/gofakes3"
)

// document is a kind of XML in requests. Decoding takes many times the room of the text, so the
// limits are checked first.
type document struct {
	root     string
	bytes    int64
	children int // of the root
}

const (
	maxList    = 4 << 20  // 10,000 parts with checksums fit, or 1,000 long keys
	maxSetting = 20 << 10 // of any other body that is not an object

	maxToken    = 8 << 10 // a key of 1,024 bytes fits if each is written as an entity
	maxXMLDepth = 8
	maxElements = 12 // for each child of the root that a document may have

	largeBodies = 8 // in memory at a time
	hugeBodies  = 2 // of those, above hugeBody
	hugeBody    = 512 << 10
	bodyWait    = 20 * time.Second
)

// text reads the request's verified body. A long one takes a place until release.
func (q *request) text(limit int64) ([]byte, error) {
	body, err := q.payload()
	if err != nil {
		return nil, err
	}
	if body.size > limit {
		return nil, &http.MaxBytesError{Limit: limit}
	}
	size := body.size
	if size < 0 {
		size = limit
	}
	if size > hugeBody {
		err = q.takePlace(q.huge)
	}
	if size > maxSetting && err == nil {
		err = q.takePlace(q.bodies)
	}
	if err != nil {
		return nil, err
	}
	buf := bytes.NewBuffer(make([]byte, 0, max(body.size, 0)))
	if _, err := q.work.Receive(io.MultiWriter(buf, body), http.MaxBytesReader(nil, io.NopCloser(body), limit), body.size); err != nil {
		return nil, err
	}
	return buf.Bytes(), body.verify()
}

func (q *request) takePlace(among chan struct{}) error {
	q.work.Pause()
	select {
	case among <- struct{}{}:
		q.places = append(q.places, among)
		return nil
	case <-time.After(bodyWait):
		return refuse(gofakes3.ErrSlowDown, "Other long lists are being read; try again.")
	}
}

// release says that a long body and what was decoded from it are gone, or small.
func (q *request) release() {
	for _, among := range q.places {
		<-among
	}
	q.places = nil
}

var errNoBody = refuse(gofakes3.ErrMalformedXML, "The request needs a body.")

// decode reads the request's XML into v.
func (q *request) decode(d document, v any) error {
	text, err := q.text(d.bytes)
	if err != nil {
		return err
	}
	return d.parse(text, v)
}

func (d document) parse(text []byte, v any) error {
	if len(text) == 0 {
		return errNoBody
	}
	if err := d.check(text); err != nil {
		return err
	}
	if err := xml.Unmarshal(text, v); err != nil {
		return refuse(gofakes3.ErrMalformedXML, "%v", err)
	}
	return nil
}

// check applies the limits in constant memory.
func (d document) check(text []byte) error {
	// No tag has a "<" inside, so this also bounds the attributes of an element.
	for piece := range bytes.SplitSeq(text, []byte("<")) {
		if len(piece) > maxToken {
			return refuse(gofakes3.ErrMalformedXML, "A tag or text may have %d bytes.", maxToken)
		}
	}
	decoder := xml.NewDecoder(bytes.NewReader(text))
	for depth, children, elements := 0, 0, 0; ; {
		token, err := decoder.RawToken()
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return refuse(gofakes3.ErrMalformedXML, "%v", err)
		}
		switch token := token.(type) {
		case xml.EndElement:
			depth--
		case xml.StartElement:
			if depth++; depth == 2 {
				children++
			}
			switch elements++; {
			case depth == 1 && (token.Name.Local != d.root || elements > 1):
				return refuse(gofakes3.ErrMalformedXML, "The body must be one element %s.", d.root)
			case children > d.children:
				return refuse(gofakes3.ErrMalformedXML, "%s has too many elements; it may have %d.", d.root, d.children)
			case elements > maxElements*d.children, depth > maxXMLDepth:
				return refuse(gofakes3.ErrMalformedXML, "%s has too many elements.", d.root)
			}
		}
	}
}
