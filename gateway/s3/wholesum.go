package s3

import (
	"encoding/base64"
	"hash"
	"io"
	"net/http"
	"strings"

	"github.com/honeyant/honeyant/gateway/served"
)

// wholeSum checks the checksum that a client gives for a whole multipart object: that of its bytes,
// or the composite one of its parts' checksums. A nil one checks nothing.
type wholeSum struct {
	header, want string
	composite    bool
	sum          hash.Hash
}

// takeWholeSum removes the checksum from the headers of a completion, since it is not the body's.
func takeWholeSum(h http.Header) *wholeSum {
	for name, newHash := range checksums {
		if want, _, counted := strings.Cut(h.Get(name), "-"); want != "" {
			h.Del(name)
			return &wholeSum{name, want, counted || h.Get(checksumPrefix+"Type") == "COMPOSITE" || !strings.Contains(name, "Crc"), newHash()}
		}
	}
	return nil
}

func (w *wholeSum) add(work served.Work, part *object) error {
	if w == nil {
		return nil
	}
	if w.composite {
		sum, err := base64.StdEncoding.DecodeString(part.Checksums[w.header])
		w.sum.Write(sum)
		return err
	}
	const step = 16 << 20
	for at := int64(0); at < part.Size; at += step {
		if _, err := io.Copy(w.sum, io.NewSectionReader(part, at, step)); err != nil {
			return err
		}
		if err := work.Step(); err != nil {
			return err
		}
	}
	return nil
}

// verify returns the checksums to keep with the object.
func (w *wholeSum) verify() (map[string]string, error) {
	if w != nil && encodeSum(w.sum) != w.want {
		return nil, badDigest(w.header)
	}
	if w == nil || w.composite {
		return nil, nil
	}
	return map[string]string{w.header: w.want}, nil
}
