package s3

import (
	"cmp"
	"crypto/md5"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"hash"
	"hash/crc32"
	"hash/crc64"
	"io"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/rclone/gofakes3"
)

const checksumPrefix = "X-Amz-Checksum-"

const nvmePolynomial = 0x9a6c9329ac4bc9b5

var nvme = crc64.MakeTable(nvmePolynomial)

var errAlgorithm = refuse(gofakes3.ErrNotImplemented, "This checksum is not supported; use CRC32, CRC32C, CRC64NVME or SHA256.")

var checksums = map[string]func() hash.Hash{
	checksumPrefix + "Crc32":     func() hash.Hash { return crc32.NewIEEE() },
	checksumPrefix + "Crc32c":    func() hash.Hash { return crc32.New(crc32.MakeTable(crc32.Castagnoli)) },
	checksumPrefix + "Crc64nvme": func() hash.Hash { return crc64.New(nvme) },
	checksumPrefix + "Md5":       md5.New,
	checksumPrefix + "Sha1":      sha1.New,
	checksumPrefix + "Sha256":    sha256.New,
	checksumPrefix + "Sha512":    sha512.New,
}

// payload is a request's decoded body. Write to it all that is read from it, then call verify.
type payload struct {
	io.Reader
	io.Writer
	size     int64       // -1 if unknown
	header   http.Header // trailers are added
	md5      hash.Hash
	signed   hash.Hash // nil unless the signature covers a SHA-256 of the body
	sums     map[string]hash.Hash
	verified map[string]string
}

func (q *request) payload() (p *payload, err error) {
	h := q.r.Header
	p = &payload{Reader: q.r.Body, size: q.r.ContentLength, header: h, md5: md5.New(), sums: map[string]hash.Hash{}, verified: map[string]string{}}
	if given := h.Values("Content-Md5"); given != nil {
		if sum, err := base64.StdEncoding.DecodeString(given[0]); err != nil || len(sum) != md5.Size {
			return nil, refuse(gofakes3.ErrInvalidDigest, "Content-MD5 must be 16 bytes in base64.")
		}
	}
	all := []io.Writer{p.md5}
	switch form := h.Get("X-Amz-Content-Sha256"); {
	case strings.HasPrefix(form, "STREAMING-"):
		if p.Reader, err = newChunks(q.r, q.login.Secret); err != nil {
			return nil, err
		}
		if p.size, err = strconv.ParseInt(cmp.Or(h.Get("X-Amz-Decoded-Content-Length"), "-1"), 10, 64); err != nil {
			return nil, refuse(gofakes3.ErrInvalidArgument, "X-Amz-Decoded-Content-Length is not a number.")
		}
	case strings.Contains(h.Get("Content-Encoding"), "aws-chunked"):
		return nil, refuse(gofakes3.ErrInvalidRequest, "aws-chunked needs X-Amz-Content-Sha256: STREAMING-...")
	case form == "UNSIGNED-PAYLOAD", form == "" && h.Get("Authorization") == "":
	default:
		p.signed = sha256.New()
		all = append(all, p.signed)
	}
	trailer := http.CanonicalHeaderKey(h.Get("X-Amz-Trailer"))
	for _, name := range append(slices.Collect(maps.Keys(h)), trailer) {
		switch kind, ok := strings.CutPrefix(name, checksumPrefix); {
		case !ok, kind == "Type", kind == "Mode", kind == "Algorithm":
		case checksums[name] == nil:
			return nil, errAlgorithm
		default:
			p.sums[name] = checksums[name]()
			all = append(all, p.sums[name])
		}
	}
	p.Writer = io.MultiWriter(all...)
	return p, nil
}

func (p *payload) etag() string { return fmt.Sprintf(`"%x"`, p.md5.Sum(nil)) }

// verify compares the body with each sum that the client gave or announced.
func (p *payload) verify() error {
	if p.signed != nil && hex.EncodeToString(p.signed.Sum(nil)) != cmp.Or(p.header.Get("X-Amz-Content-Sha256"), emptySHA256) {
		return &failure{http.StatusBadRequest, "XAmzContentSHA256Mismatch", "The body is not the one that was signed."}
	}
	if want := p.header.Get("Content-Md5"); want != "" && want != encodeSum(p.md5) {
		return badDigest("Content-MD5")
	}
	for name, sum := range p.sums {
		if encodeSum(sum) != p.header.Get(name) {
			return badDigest(name)
		}
		p.verified[name] = encodeSum(sum)
	}
	return nil
}

func encodeSum(h hash.Hash) string { return base64.StdEncoding.EncodeToString(h.Sum(nil)) }

func badDigest(header string) error {
	return refuse(gofakes3.ErrBadDigest, "The content does not match %s; nothing was stored.", header)
}
