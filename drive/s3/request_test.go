package s3

import (
	"encoding/xml"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	sdk "github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
)

// request makes one from "METHOD /path" and pairs of header and value.
func (s *site) request(line, body string, headers ...string) *http.Request {
	method, target, _ := strings.Cut(line, " ")
	r := must(http.NewRequestWithContext(s.Context(), method, s.web.URL+target, strings.NewReader(body)))
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	if host := r.Header.Get("Host"); host != "" {
		r.Host = host
	}
	return r
}

// do returns the error's code, or else the status and the body.
func (s *site) do(r *http.Request) string {
	resp := must(s.web.Client().Do(r))
	defer resp.Body.Close()
	body := must(io.ReadAll(resp.Body))
	var e struct{ Code string }
	if xml.Unmarshal(body, &e) == nil && e.Code != "" {
		return e.Code
	}
	return strings.TrimSpace(fmt.Sprint(resp.StatusCode, " ", string(body)))
}

func (s *site) signed(line, body string, headers ...string) string {
	return s.do(s.sign(s.request(line, body, headers...)))
}

func (s *site) sign(r *http.Request) *http.Request {
	r.Header.Set("X-Amz-Content-Sha256", "UNSIGNED-PAYLOAD")
	key := aws.Credentials{AccessKeyID: s.key.ID, SecretAccessKey: s.key.Secret}
	must(0, v4.NewSigner().SignHTTP(s.Context(), key, r, "UNSIGNED-PAYLOAD", "s3", "anywhere", time.Now()))
	return r
}

func TestBucketInTheHostName(t *testing.T) {
	s := serve(t)
	for host, want := range map[string]string{
		"pot.s3.test": "pot", "Pot.S3.Test.:9000": "pot", "a.b.s3.test": "a.b", "pot.eu.s3.test": "pot",
		"s3.test": "", "eu.s3.test": "", "pots3.test": "", "[::1]:80": "",
	} {
		s.same(BucketInHost(host, []string{"s3.test", "EU.s3.test"}), want)
	}
	s.same(s.signed("PUT /dir/cat.jpg", "purr", "Host", "pot.s3.test"), "200")
	s.same(s.signed("GET /dir/cat.jpg", "", "Host", "pot.s3.test"), "200 purr")
	s.same(s.read("dir/cat.jpg"), "purr")

	s.same(s.signed("PUT /cat.jpg", "purr", "Host", "pot.unknown.test"), "MalformedXML")
	s.same(s.signed("PUT /cat.svg", "<svg/>", "Host", "pot.unknown.test"), "MalformedXML")
	s.same(s.signed("PUT /empty?x-id=PutObject", "", "Host", "pot.unknown.test"), "InvalidRequest")
	s.same(fmt.Sprint(must(os.ReadDir(s.dir))), "[d pot/]")
}

func TestNoProtectionIsIgnored(t *testing.T) {
	s := serve(t)
	s.put("a", "kept")
	for _, c := range [][3]string{
		{"PUT /pot/a", "X-Amz-Acl", "public-read-write"},
		{"PUT /pot/a", "X-Amz-Grant-Read", "id=otto"},
		{"PUT /pot/a", "X-Amz-Object-Lock-Mode", "COMPLIANCE"},
		{"PUT /pot/a", "X-Amz-Next-Years-Protection", "on"},
		{"PUT /pot/a", "If-Unmodified-Since", "Sat, 01 Jan 2000 00:00:00 GMT"},
		{"PUT /pot/a", "Content-Range", "bytes 0-0/4"},
		{"PUT /pot/a?x-amz-server-side-encryption=AES256", "Accept", "*/*"},
		{"DELETE /pot/a", "If-None-Match", "*"},
		{"DELETE /pot/a", "X-Amz-Mfa", "123 456"},
		{"GET /pot/a", "X-Amz-Server-Side-Encryption-Customer-Algorithm", "AES256"},
		{"PUT /new", "X-Amz-Object-Ownership", "BucketOwnerEnforced"},
	} {
		s.same(fmt.Sprint(c, s.signed(c[0], "", c[1], c[2])), fmt.Sprint(c, "NotImplemented"))
	}
	s.same(s.signed("PUT /pot/a", "", "X-Amz-Expected-Bucket-Owner", "otto"), "AccessDenied")
	s.same(s.signed("PUT /pot/a", "dropped", copySource, "pot/a"), "InvalidRequest")
	s.same(s.signed("DELETE /pot/a", "dropped"), "InvalidRequest")
	s.same(s.signed("PUT /pot/a?x-amz-checksum-crc32=AAAAAQ%3D%3D", "damaged"), "BadDigest")

	in := &sdk.CreateMultipartUploadInput{Bucket: bucket, Key: new("a")}
	text := s.signed("POST /pot/a?uploads", "", "If-None-Match", "*")
	var began struct{ UploadId string }
	must(0, xml.Unmarshal([]byte(text), &began))
	part := must(s.UploadPart(t.Context(), &sdk.UploadPartInput{Bucket: bucket, Key: in.Key, UploadId: &began.UploadId, PartNumber: new(int32(1))}))
	s.same(code(s.CompleteMultipartUpload(t.Context(), &sdk.CompleteMultipartUploadInput{
		Bucket: bucket, Key: in.Key, UploadId: &began.UploadId,
		MultipartUpload: &types.CompletedMultipartUpload{Parts: []types.CompletedPart{{PartNumber: new(int32(1)), ETag: part.ETag}}},
	})), "PreconditionFailed")
	s.same(s.read("a"), "kept")
	s.same(s.signed("PUT /pot/a?x-amz-checksum-crc32=AAAAAA%3D%3D", "new", "X-Amz-Acl", "private", "X-Amz-Storage-Class", "STANDARD"), "200")
	for _, line := range []string{"PUT /pot/a", "POST /pot/a?uploads"} {
		s.same(s.signed(line, "", "X-Amz-Storage-Class", "STANDARD_IA"), "InvalidStorageClass")
		s.same(s.signed(line, "", "X-Amz-Storage-Class", "REDUCED_REDUNDANCY")[:3], "200")
	}
	s.put("empty", "")
	s.same(s.signed("GET /pot/empty", "", "Range", "bytes=40-50"), "InvalidRange")
}

func TestADownloadIsOneVersion(t *testing.T) {
	const size = 64 << 20 // more than the sockets hold
	s := serve(t)
	download := func(meanwhile func()) error {
		s.write("big", "")
		must(0, os.Truncate(s.path("big"), size))
		must(0, os.Chtimes(s.path("big"), time.Time{}, time.Unix(1, 0)))
		out := must(s.GetObject(t.Context(), &sdk.GetObjectInput{Bucket: bucket, Key: new("big")}))
		defer out.Body.Close()
		meanwhile()
		_, err := io.Copy(io.Discard, out.Body)
		return err
	}
	s.same(code(nil, download(func() { s.put("big", "another file") })), "OK")
	if download(func() {
		f := must(os.OpenFile(s.path("big"), os.O_WRONLY, 0))
		defer f.Close()
		must(f.WriteAt([]byte("new"), size-3))
	}) == nil {
		t.Error("a download of two versions has succeeded")
	}
}

func TestACopyIsOneVersion(t *testing.T) {
	s := serve(t)
	s.write("a", "honey")
	must(0, os.Chtimes(s.path("a"), time.Time{}, time.Unix(1, 0)))
	source, copied := must(describe(must(os.Open(s.path("a"))))), must(os.Create(s.path("b")))
	defer source.Close()
	defer copied.Close()
	s.write("a", "money")
	c := bucketDir{work: s.server.Load().dir.Work(s.request("PUT /pot/b", ""))}
	s.same(string(explain(c.copyFrom(copied, source, source.Size)).code), "SlowDown")
}

func TestConditionsOnSizeTimeAndOtherETags(t *testing.T) {
	s := serve(t)
	s.same(s.signed("PUT /pot/a", "first", "If-None-Match", "other"), "200")
	s.same(s.signed("PUT /pot/a", "second", "If-None-Match", "other"), "200")
	s.same(s.signed("PUT /pot/a", "third", "If-None-Match", *s.head("a").ETag), "PreconditionFailed")
	const size, date = "X-Amz-If-Match-Size", "X-Amz-If-Match-Last-Modified-Time"
	for _, c := range [][3]string{
		{size, "5", "PreconditionFailed"}, {size, "six", "InvalidArgument"}, {date, "Sat, 01 Jan 2000 00:00:00 GMT", "PreconditionFailed"}, {date, "today", "InvalidArgument"},
	} {
		s.same(s.signed("DELETE /pot/a", "", c[0], c[1]), c[2])
	}
	list := func(id types.ObjectIdentifier) string {
		id.Key = new("a")
		return fmt.Sprint(len(must(s.DeleteObjects(t.Context(), &sdk.DeleteObjectsInput{Bucket: bucket, Delete: &types.Delete{Objects: []types.ObjectIdentifier{id}}})).Deleted))
	}
	s.same(list(types.ObjectIdentifier{Size: new(int64(5))})+s.read("a"), "0second")
	s.same(list(types.ObjectIdentifier{Size: new(int64(6)), LastModifiedTime: s.head("a").LastModified})+s.read("a"), "1NoSuchKey")
	s.same(s.signed("DELETE /pot/a", "", size, "5"), "204")

	s.put("a b+c", "honey")
	text := s.signed("GET /pot?list-type=2&encoding-type=url&continuation-token=", "")
	s.same(fmt.Sprint(strings.Contains(text, "<Key>a%20b%2Bc<"), strings.Contains(text, "<ContinuationToken></")), "true true")
}
