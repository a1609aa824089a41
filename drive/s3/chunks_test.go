package s3

import (
	"cmp"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/drive/users"
)

// The signatures are those of the example that Amazon publishes for a body with a signed trailer.
var signedBody = "10000;chunk-signature=b474d8862b1487a5145d686f57f013e54db672cee1c953b3010fb58501ef5aa2\r\n" + strings.Repeat("a", 65536) + "\r\n" +
	"400;chunk-signature=1c1344b170168f8e65b41376b44b20fe354e373826ccbbe2c1d40a8cae51e5c7\r\n" + strings.Repeat("a", 1024) + "\r\n" +
	"0;chunk-signature=2ca2aba2005185cf7159c6277faf83795951dd77a3a99e6e65d5c9f85863f992\r\n" +
	"x-amz-checksum-crc32c:sOO8/Q==\r\n" +
	"x-amz-trailer-signature:d81f82fc3505edab99d459891051a732e8730629a2e4a59689829ca17fe2e435\r\n\r\n"

func decodeSigned(body string) (string, error) {
	c := &request{login: users.Key{Secret: "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY"}, r: &http.Request{Body: io.NopCloser(strings.NewReader(body)), Header: http.Header{
		"Authorization":        {"AWS4-HMAC-SHA256 Credential=ID/20130524/us-east-1/s3/aws4_request,Signature=106e2a8a18243abcf37539882f36619c00e2dfc72633413f02d3b74544bfeb8e"},
		"X-Amz-Content-Sha256": {"STREAMING-AWS4-HMAC-SHA256-PAYLOAD-TRAILER"},
		"X-Amz-Date":           {"20130524T000000Z"},
		"X-Amz-Trailer":        {"x-amz-checksum-crc32c"},
	}}}
	p := must(c.payload())
	text, err := io.ReadAll(io.TeeReader(p, p))
	return string(text), cmp.Or(err, p.verify())
}

func TestSignedChunks(t *testing.T) {
	if _, err := decodeSigned(signedBody); err != nil {
		t.Fatal(err)
	}
	for _, change := range [][2]string{{"aaaa", "aaab"}, {"1c13", "1c14"}, {"2ca2", "2ca3"}, {"sOO8", "sOO9"}, {"d81f", "d81e"}} {
		if _, err := decodeSigned(strings.Replace(signedBody, change[0], change[1], 1)); err != errChunkSignature {
			t.Errorf("%v: %v", change, err)
		}
	}
	for cut := 5; cut < 1400; cut++ {
		if _, err := decodeSigned(signedBody[:len(signedBody)-cut]); err == nil {
			t.Errorf("accepted without its last %d bytes", cut)
		}
	}
}

func FuzzChunks(f *testing.F) {
	f.Add(signedBody)
	f.Add("7fffffffffffffff\r\na")
	f.Fuzz(func(t *testing.T, body string) {
		text, err := decodeSigned(body)
		if err == nil && text != strings.Repeat("a", 65536+1024) {
			t.Errorf("accepted %d bytes that were not signed", len(text))
		}
	})
}
