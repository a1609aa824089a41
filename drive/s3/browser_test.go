package s3

import (
	"testing"

	sdk "github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
)

func TestReadsIgnoreTheParametersOfApplications(t *testing.T) {
	s := serve(t)
	s.put("www/a", "honey")
	s.signed("PUT /pot?policy", download)
	for _, query := range []string{"v=17", "utm_source=mail&utm_medium=link", "1700000000", "partNumber=1&v=2"} {
		s.same(s.visit("GET /pot/www/a?" + query)[3:], " honey")
		s.same(s.visit("HEAD /pot/www/a?" + query)[:2], "20")
	}
	s.same(s.seen("prefix=www/&_=1"), "[<Key>www/a]")
	s.same(s.visit("GET /pot/www/a?acl&v=17"), "AccessDenied")
	for _, line := range []string{"PUT /pot/www/a?v=17", "DELETE /pot/www/a?v=17", "GET /pot/www/a?versionId=3", "GET /pot/www/a?torrent", "GET /pot?inventory"} {
		s.same(line+s.signed(line, ""), line+"NotImplemented")
	}
}

func TestWhatBrowsersOnlyPlayHasNoSandbox(t *testing.T) {
	s := serve(t)
	for kind, want := range map[string]string{
		"": "", "video/webm; codecs=vp9": "", "Audio/MPEG": "", "application/ogg": "", "application/pdf": "",
		"text/html": "sandbox", "image/svg+xml": "sandbox", "application/octet-stream": "sandbox",
		"video/x+xml": "sandbox", "video/mp4, text/html": "sandbox", "video/mp4; a=b,text/html": "sandbox", "video/": "sandbox",
	} {
		s.same(s.signed("PUT /pot/clip.mp4", "film", aclHeader, "public-read", "Content-Type", kind), "200")
		resp := must(s.web.Client().Do(s.request("GET /pot/clip.mp4", "")))
		resp.Body.Close()
		s.same(kind+": "+resp.Header.Get("Content-Security-Policy"), kind+": "+want)
	}
}

func TestACompletedUploadTellsItsURL(t *testing.T) {
	s := serve(t)
	ctx, key, first := t.Context(), new("dir/a film?"), new(int32(1))
	id := must(s.CreateMultipartUpload(ctx, &sdk.CreateMultipartUploadInput{Bucket: bucket, Key: key})).UploadId
	part := must(s.UploadPart(ctx, &sdk.UploadPartInput{Bucket: bucket, Key: key, UploadId: id, PartNumber: first}))
	parts := &types.CompletedMultipartUpload{Parts: []types.CompletedPart{{PartNumber: first, ETag: part.ETag}}}
	done := must(s.CompleteMultipartUpload(ctx, &sdk.CompleteMultipartUploadInput{Bucket: bucket, Key: key, UploadId: id, MultipartUpload: parts}))
	s.same(*done.Location, s.web.URL+"/pot/dir/a%20film%3F")
}
