package s3

import (
	"cmp"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"net/http"
	"strings"

	"github.com/rclone/gofakes3"
)

// The checksum of a multipart object is that of its bytes, or the composite one of its parts'
// checksums, which ends with their number.
const (
	fullObject = "FULL_OBJECT"
	composite  = "COMPOSITE"

	algorithmHeader = checksumPrefix + "Algorithm"
	typeHeader      = checksumPrefix + "Type"
)

// polynomials are those of the CRCs, reflected.
var polynomials = map[string]uint64{
	checksumPrefix + "Crc32":     crc32.IEEE,
	checksumPrefix + "Crc32c":    crc32.Castagnoli,
	checksumPrefix + "Crc64nvme": nvmePolynomial,
}

func checksumType(value string) string {
	if strings.Contains(value, "-") {
		return composite
	}
	return fullObject
}

// algorithmOf turns a checksum's header into its name, such as CRC32C.
func algorithmOf(header string) string {
	return strings.ToUpper(strings.TrimPrefix(header, checksumPrefix))
}

func headerOf(algorithm string) string { return http.CanonicalHeaderKey(checksumPrefix + algorithm) }

// wholeSum is the checksum that a client asks for. All fields may be empty.
type wholeSum struct {
	Header string `json:"header,omitempty"`
	Type   string `json:"type,omitempty"`
	want   string
}

// take lets a request's headers override w. It removes a checksum, which is not the body's.
func (w *wholeSum) take(h http.Header) error {
	if algorithm := h.Get(algorithmHeader); algorithm != "" {
		w.Header = headerOf(algorithm)
	}
	for name := range checksums {
		if value := h.Get(name); value != "" {
			if w.want != "" {
				return refuse(gofakes3.ErrInvalidRequest, "Give one checksum.")
			}
			w.Header, w.want = name, value
			h.Del(name)
		}
	}
	w.Type = cmp.Or(h.Get(typeHeader), w.Type)
	switch {
	case w.Header == "":
	case checksums[w.Header] == nil:
		return errAlgorithm
	case w.Type != "" && w.Type != composite && (w.Type != fullObject || polynomials[w.Header] == 0):
		return refuse(gofakes3.ErrInvalidRequest, "The type of a checksum is %s, or %s for a CRC.", composite, fullObject)
	}
	return nil
}

// kind returns the type that was named, or S3's default.
func (w wholeSum) kind() string {
	if w.Header == headerOf("CRC64NVME") {
		return cmp.Or(w.Type, fullObject)
	}
	return cmp.Or(w.Type, composite)
}

// verify returns the checksums to keep with an object of these parts.
func (w wholeSum) verify(parts []part) (map[string]string, error) {
	if w.Header == "" {
		return nil, nil
	}
	sums, joined := checksums[w.Header](), uint64(0)
	poly, size := polynomials[w.Header], sums.Size()
	for _, p := range parts {
		sum, err := base64.StdEncoding.DecodeString(p.Sum)
		if err != nil || len(sum) != size {
			return nil, badDigest(w.Header)
		}
		sums.Write(sum)
		if poly != 0 {
			joined = shiftCRC(joined, p.Size, poly, size) ^ binary.BigEndian.Uint64(append(make([]byte, 8-size), sum...))
		}
	}
	values := map[string]string{composite: fmt.Sprintf("%s-%d", encodeSum(sums), len(parts))}
	if poly != 0 {
		values[fullObject] = base64.StdEncoding.EncodeToString(binary.BigEndian.AppendUint64(nil, joined)[8-size:])
	}
	if w.want == "" {
		return map[string]string{w.Header: values[w.kind()]}, nil
	}
	// Clients leave out the type, the number of parts, or both.
	for kind, value := range values {
		if bare, _, _ := strings.Cut(value, "-"); (w.want == value || w.want == bare) && cmp.Or(w.Type, kind) == kind {
			return map[string]string{w.Header: value}, nil
		}
	}
	return nil, badDigest(w.Header)
}

// shiftCRC multiplies a CRC of size bytes by x to the power of 8n. The CRC of two pieces is that of
// the first, shifted by the length of the second, plus that of the second.
func shiftCRC(crc uint64, n int64, poly uint64, size int) uint64 {
	one := uint64(1) << (8*size - 1)
	times := func(a, b uint64) (product uint64) {
		for bit := one; bit != 0; bit >>= 1 {
			if a&bit != 0 {
				product ^= b
			}
			b = b>>1 ^ (b&1)*poly
		}
		return product
	}
	for power := one >> 8; n > 0; n, power = n>>1, times(power, power) {
		if n&1 != 0 {
			crc = times(crc, power)
		}
	}
	return crc
}

// sumOf returns a checksum of an object's bytes. It reads them only if that is not stored.
func (c *call) sumOf(o *object, header string) (string, error) {
	if value := o.Checksums[header]; value != "" && checksumType(value) == fullObject {
		return value, nil
	}
	if checksums[header] == nil {
		return "", errAlgorithm
	}
	const step = 16 << 20
	sum := checksums[header]()
	for at := int64(0); at < o.Size; at += step {
		if _, err := io.Copy(sum, io.NewSectionReader(o, at, step)); err != nil {
			return "", err
		}
		if err := c.beat(); err != nil {
			return "", err
		}
	}
	return encodeSum(sum), nil
}
