package s3

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha1"
	"encoding/base64"
	"io"
	"maps"
	"mime/multipart"
	"strings"
	"testing"
	"time"

	sdk "github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/honeyant/honeyant/drive/users"
)

const formType = "multipart/form-data; boundary=comb"

func formBody(fields map[string]string, content string) string {
	var body bytes.Buffer
	w := multipart.NewWriter(&body)
	w.SetBoundary("comb")
	for name, value := range fields {
		w.WriteField(name, value)
	}
	io.WriteString(must(w.CreateFormFile("file", "cat.jpg")), content)
	w.Close()
	return body.String()
}

func TestFormUploads(t *testing.T) {
	s := serve(t)
	presign := func(life time.Duration) map[string]string {
		return must(sdk.NewPresignClient(s.Client).PresignPostObject(t.Context(), input("in/a", ""), func(o *sdk.PresignPostOptions) {
			o.Expires = life
			o.Conditions = []any{[]any{"starts-with", "$key", "in/"}, []any{"starts-with", "$Content-Type", "image/"}, []any{"content-length-range", 2, 100_000}}
		})).Values
	}
	signed := presign(time.Hour)
	body := func(content string, changes ...string) string {
		fields := maps.Clone(signed)
		fields["key"], fields["Content-Type"] = "in/${filename}", "image/x-cat"
		for i := 0; i < len(changes); i += 2 {
			fields[changes[i]] = changes[i+1]
		}
		return formBody(fields, content)
	}
	post := func(body string) string { return s.do(s.request("POST /pot", body, "Content-Type", formType)) }
	big := strings.Repeat("purr", 25_000)
	for _, c := range [][2]string{
		{body(big + "!"), "EntityTooLarge"},
		{body("p"), "EntityTooSmall"},
		{body(big)[:len(big)], "IncompleteBody"},
		{body("purr", "key", "out/a"), "AccessDenied"},
		{body("purr", "key", "in/../a"), "InvalidArgument"},
		{body("purr", "Content-Type", "image/png,text/html"), "AccessDenied"},
		{body("purr", "acl", "public-read"), "AccessDenied"},
		{body("purr", "x-amz-checksum-crc32", "AAAAAA=="), "BadDigest"},
		{body("purr", "policy", presign(2 * time.Hour)["policy"]), "SignatureDoesNotMatch"},
		{body("purr", "x-ignore-me", big), "MaxPostPreDataLengthExceededError"},
		{formBody(map[string]string{"key": "in/a"}, "purr"), "AccessDenied"},
	} {
		s.same(post(c[0]), c[1])
	}
	s.same(s.tree(), "")
	s.same(post(body(big)), "204")
	s.same(s.read("in/cat.jpg")+*s.head("in/cat.jpg").ContentType, big+"image/x-cat")

	version2 := func(key users.Key, expires string) string {
		policy := base64.StdEncoding.EncodeToString([]byte(`{"expiration": "` + expires + `", "conditions": [{"bucket": "pot"}, {"key": "b"}, {"acl": "public-read"}]}`))
		mac := hmac.New(sha1.New, []byte(key.Secret))
		io.WriteString(mac, policy)
		return post(formBody(map[string]string{"key": "b", "acl": "public-read", "AWSAccessKeyId": key.ID, "policy": policy, "signature": encodeSum(mac)}, "old"))
	}
	s.same(version2(s.key, "2000-01-01T00:00:00Z"), "AccessDenied")
	s.same(version2(must(users.AddS3Key(s.users, "otto", users.Scope{ReadOnly: true})), "2200-01-01T00:00:00Z"), "AccessDenied")
	s.same(version2(users.Key{ID: "NOBODY"}, "2200-01-01T00:00:00Z"), "InvalidAccessKeyId")
	s.same(version2(s.key, "2200-01-01T00:00:00Z"), "204")
	s.same(s.visit("GET /pot/b"), "200 old")
}

func FuzzForm(f *testing.F) {
	f.Add(formBody(map[string]string{"key": "in/${filename}", "tagging": "<Tagging/>"}, "purr"),
		`{"expiration": "2200-01-01T00:00:00Z", "conditions": [["starts-with", "$key", "in/"], {"tagging": "<Tagging/>"}, ["content-length-range", 1, "9"]]}`)
	f.Fuzz(func(t *testing.T, body, policy string) {
		form, err := readForm(formType, strings.NewReader(body))
		if err != nil {
			return
		}
		form.signer()
		form.headers()
		size, err := checkForm([]byte(policy), form.fields, time.Unix(0, 0))
		if err != nil {
			return
		}
		size.Reader = form.file
		if n, err := io.Copy(io.Discard, size); n > size.most || err == nil && n < size.least {
			t.Errorf("%d bytes have passed", n)
		}
	})
}
