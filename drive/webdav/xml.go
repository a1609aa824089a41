package webdav

import (
	"bytes"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/honeyant/honeyant/drive/access"
)

// Limits of a request that asks for or sets properties or locks. Decoding repeats a namespace for
// each element and attribute in it, so the size alone bounds no memory.
const (
	maxXML       = 64 << 10 // bytes: no file can have more properties
	maxLevels    = 32
	maxXMLNames  = 2000 // elements and attributes
	maxNamespace = 256  // bytes of any attribute
)

var errXMLLimit = &Failure{http.StatusRequestEntityTooLarge, access.Limit(fmt.Sprintf(
	"XML may have %d bytes, %d levels, %d elements and attributes, and %d bytes in an attribute", maxXML, maxLevels, maxXMLNames, maxNamespace))}

// readXML returns the request's body if it is within the limits.
func (t *tree) readXML() ([]byte, error) {
	if t.r.ContentLength > maxXML {
		return nil, errXMLLimit
	}
	t.Pause()
	text, err := io.ReadAll(io.LimitReader(t.r.Body, maxXML+1))
	t.Resume()
	if err != nil {
		return nil, &Failure{0, err}
	}
	return text, checkXML(text)
}

// checkXML reads up to the end of the first element, as package webdav does, and keeps nothing.
func checkXML(text []byte) error {
	if len(text) > maxXML {
		return errXMLLimit
	}
	d := xml.NewDecoder(bytes.NewReader(text))
	for level, names := 0, 0; ; {
		token, err := d.RawToken()
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return &Failure{http.StatusBadRequest, err}
		}
		switch e := token.(type) {
		case xml.EndElement:
			if level--; level <= 0 {
				return nil
			}
		case xml.StartElement:
			if level, names = level+1, names+1+len(e.Attr); level > maxLevels || names > maxXMLNames {
				return errXMLLimit
			}
			for _, a := range e.Attr {
				if len(a.Value) > maxNamespace {
					return errXMLLimit
				}
			}
		}
	}
}
