package s3

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/drive/users"
)

// Nobody logs in without the secret, whatever the signature's fields say.
func FuzzSignature(f *testing.F) {
	file := filepath.Join(f.TempDir(), "users")
	key := must(users.AddS3Key(file, "anna", users.Scope{}))
	server := New(nil, users.Open(file))
	const scope = "KEY/20300101/anywhere/s3/aws4_request"
	f.Add("AWS4-HMAC-SHA256 Credential="+scope+", SignedHeaders=host;x-amz-date, Signature="+emptySHA256, "", "NOW")
	f.Add("", "X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-Credential="+scope+"&X-Amz-Date=NOW&X-Amz-Expires=60&X-Amz-SignedHeaders=host&X-Amz-Signature=0", "")
	f.Add("AWS KEY:a", "AWSAccessKeyId=KEY", "")
	f.Fuzz(func(t *testing.T, authorization, query, date string) {
		fill := strings.NewReplacer("KEY", key.ID, "NOW", time.Now().UTC().Format("20060102T150405Z")).Replace
		r := &http.Request{Method: "GET", Host: "s3.test", URL: &url.URL{Path: "/pot/a", RawQuery: fill(query)}, Header: http.Header{
			"Authorization": {fill(authorization)}, "X-Amz-Content-Sha256": {"STREAMING-AWS4-HMAC-SHA256-PAYLOAD"},
		}}
		if date != "" {
			r.Header.Set("X-Amz-Date", fill(date))
		}
		c := &request{Server: server, r: r, query: r.URL.Query(), bucket: "pot", key: "a"}
		name := c.operation()
		c.identify(name, operations[name])
		newChunks(r, "")
		if !c.anonymous() {
			t.Error("logged in")
		}
	})
}

// Any bytes survive being cut into chunks, and any body is read to an end.
func FuzzUnsignedChunks(f *testing.F) {
	f.Add("5\r\nhoney\r\n0\r\nx-amz-checksum-crc32:AAAAAA==\r\n\r\n", uint8(3))
	decode := func(body string) (string, error) {
		text, err := io.ReadAll(must(newChunks(&http.Request{Body: io.NopCloser(strings.NewReader(body)), Header: http.Header{
			"X-Amz-Content-Sha256": {"STREAMING-UNSIGNED-PAYLOAD-TRAILER"}, "X-Amz-Trailer": {"x-amz-checksum-crc32"},
		}}, "")))
		return string(text), err
	}
	f.Fuzz(func(t *testing.T, text string, size uint8) {
		if got, _ := decode(text); len(got) > len(text) {
			t.Errorf("%d bytes came out", len(got))
		}
		var body strings.Builder
		for chunk := range slices.Chunk([]byte(text), int(size)+1) {
			fmt.Fprintf(&body, "%x\r\n%s\r\n", len(chunk), chunk)
		}
		if _, err := decode(body.String()); err == nil {
			t.Error("accepted without the last chunk")
		}
		if got, err := decode(body.String() + "0\r\n\r\n"); got != text || err != nil {
			t.Errorf("got %q, %v", got, err)
		}
	})
}

// A valid rule allows the origins that the same pattern as a regular expression does.
func FuzzCORS(f *testing.F) {
	f.Add("<AllowedOrigin>https://*.test</AllowedOrigin><AllowedMethod>GET</AllowedMethod><MaxAgeSeconds>1</MaxAgeSeconds>", "https://A.test")
	f.Add("<AllowedOrigin>ab*ba</AllowedOrigin><AllowedOrigin>c</AllowedOrigin><AllowedMethod>GET</AllowedMethod>", "aba")
	f.Fuzz(func(t *testing.T, text, origin string) {
		var config corsConfiguration
		if (document{"C", maxSetting, maxCORSRules}).parse([]byte("<C><CORSRule>"+text+"</CORSRule></C>"), &config) != nil {
			return
		}
		for _, rule := range slices.DeleteFunc(config.Rules, func(r corsRule) bool { return !r.valid() }) {
			want := slices.Contains(rule.AllowedMethod, "GET") && slices.ContainsFunc(rule.AllowedOrigin, func(pattern string) bool {
				before, after, starred := strings.Cut(strings.ToLower(pattern), "*")
				if before = regexp.QuoteMeta(before); starred {
					before += ".*"
				}
				return regexp.MustCompile("(?s)^" + before + regexp.QuoteMeta(after) + "$").MatchString(strings.ToLower(origin))
			})
			if rule.allows(origin, "GET", "") != want {
				t.Errorf("%v: want %t", rule, want)
			}
		}
	})
}
