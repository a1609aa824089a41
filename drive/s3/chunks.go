package s3

import (
	"bufio"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"hash"
	"io"
	"net/http"
	"regexp"
	"strconv"
	"strings"

	"github.com/rclone/gofakes3"
)

const emptySHA256 = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"

var (
	errChunk          = refuse(gofakes3.ErrIncompleteBody, "The body is not valid aws-chunked.")
	errChunkSignature = &failure{http.StatusForbidden, "SignatureDoesNotMatch", "A chunk or trailer is not the one that was signed."}

	scopeAndSeed = regexp.MustCompile(`Credential=[^,]*/(\d{8}/[^/]*/s3/aws4_request),.*Signature=(\w+)`)
)

// chunks decodes aws-chunked. It returns bytes before their signature is checked, so they count
// only after io.EOF.
type chunks struct {
	in     *bufio.Reader
	header http.Header // gets the announced trailer
	left   uint64      // of this chunk
	err    error

	key               []byte // nil if chunks are not signed
	scope             string // with the time before it
	previous, claimed string // signatures
	sum               hash.Hash
}

func newChunks(r *http.Request, secret string) (*chunks, error) {
	c := &chunks{in: bufio.NewReader(r.Body), header: r.Header, sum: sha256.New()}
	form := r.Header.Get("X-Amz-Content-Sha256")
	if form == "STREAMING-UNSIGNED-PAYLOAD-TRAILER" {
		return c, nil
	}
	m := scopeAndSeed.FindStringSubmatch(r.Header.Get("Authorization"))
	if m == nil || strings.TrimSuffix(form, "-TRAILER") != "STREAMING-AWS4-HMAC-SHA256-PAYLOAD" {
		return nil, refuse(gofakes3.ErrNotImplemented, "%s is not supported with this signature.", form)
	}
	c.key, c.scope, c.previous = signingKey(secret, m[1]), r.Header.Get("X-Amz-Date")+"\n"+m[1], m[2]
	return c, nil
}

func signingKey(secret, scope string) []byte {
	key := []byte("AWS4" + secret)
	for part := range strings.SplitSeq(scope, "/") {
		key = sign(key, part)
	}
	return key
}

func sign(key []byte, text string) []byte {
	mac := hmac.New(sha256.New, key)
	io.WriteString(mac, text)
	return mac.Sum(nil)
}

func (c *chunks) Read(p []byte) (n int, err error) {
	if c.err == nil && c.left == 0 {
		c.err = c.begin()
	}
	if c.err != nil {
		return 0, c.err
	}
	n, c.err = c.in.Read(p[:min(uint64(len(p)), c.left)])
	c.left -= uint64(n)
	if c.key != nil {
		c.sum.Write(p[:n])
	}
	if c.err == io.EOF {
		c.err = errChunk
	}
	if c.err == nil && c.left == 0 {
		c.err = c.end()
	}
	return n, c.err
}

// begin reads the head of a chunk. After the last one it returns io.EOF.
func (c *chunks) begin() error {
	line, err := c.in.ReadSlice('\n')
	if err != nil {
		return errChunk
	}
	size, claimed, _ := strings.Cut(strings.TrimSpace(string(line)), ";chunk-signature=")
	c.claimed = claimed
	if c.left, err = strconv.ParseUint(size, 16, 63); err != nil {
		return errChunk
	}
	if c.left > 0 {
		return nil
	}
	if err := c.check("PAYLOAD", emptySHA256+"\n"); err != nil {
		return err
	}
	if err := c.trailer(); err != nil {
		return err
	}
	return io.EOF
}

func (c *chunks) end() error {
	line, err := c.in.ReadSlice('\n')
	if err != nil || string(line) != "\r\n" {
		return errChunk
	}
	return c.check("PAYLOAD", emptySHA256+"\n")
}

// trailer reads the rest. Clients differ in their line ends and empty lines.
func (c *chunks) trailer() error {
	const maxTrailer = 1024
	text, err := io.ReadAll(io.LimitReader(c.in, maxTrailer))
	if err != nil || len(text) == maxTrailer {
		return errChunk
	}
	announced := strings.ToLower(c.header.Get("X-Amz-Trailer"))
	for line := range strings.Lines(string(text)) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), ":")
		name, value = strings.ToLower(name), strings.TrimSpace(value)
		switch {
		case name == "":
		case name == "x-amz-trailer-signature":
			c.claimed = value
		case name == announced && checksums[http.CanonicalHeaderKey(name)] != nil:
			c.header.Set(name, value)
			io.WriteString(c.sum, name+":"+value+"\n")
		default:
			return errChunk
		}
	}
	if announced == "" {
		return nil
	}
	return c.check("TRAILER", "")
}

// check verifies the signature of what sum has seen. Each signature covers the one before it.
func (c *chunks) check(kind, headerSum string) error {
	if c.key == nil {
		return nil
	}
	text := "AWS4-HMAC-SHA256-" + kind + "\n" + c.scope + "\n" + c.previous + "\n" + headerSum + hex.EncodeToString(c.sum.Sum(nil))
	c.sum.Reset()
	c.previous = hex.EncodeToString(sign(c.key, text))
	if !hmac.Equal([]byte(c.previous), []byte(c.claimed)) {
		return errChunkSignature
	}
	return nil
}
