package s3

import (
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"strings"
	"testing"
	"time"

	sdk "github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"github.com/honeyant/honeyant/drive/access"
)

func TestAnUploadSurvivesRestarts(t *testing.T) {
	s := serve(t)
	ctx, key, big := t.Context(), new("dir/film"), strings.Repeat("honey", 200_000)
	s.put("source", "0123456789")
	id := must(s.CreateMultipartUpload(ctx, &sdk.CreateMultipartUploadInput{Bucket: bucket, Key: key, ContentType: new("video/mp4")})).UploadId
	part := func(number int32, content string) types.CompletedPart {
		defer s.restart()
		out := must(s.UploadPart(ctx, &sdk.UploadPartInput{Bucket: bucket, Key: key, UploadId: id, PartNumber: &number, Body: strings.NewReader(content)}))
		return types.CompletedPart{PartNumber: &number, ETag: out.ETag}
	}
	last, replaced, first := part(10_000, "end"), part(1, "old"), part(1, big)
	middle := types.CompletedPart{PartNumber: new(int32(2))}
	middle.ETag = must(s.UploadPartCopy(ctx, &sdk.UploadPartCopyInput{
		Bucket: bucket, Key: key, UploadId: id, PartNumber: middle.PartNumber, CopySource: new("pot/source"), CopySourceRange: new("bytes=2-4"),
	})).CopyPartResult.ETag
	s.same(s.list("", "", "", 10), "source")
	s.same(*must(s.ListMultipartUploads(ctx, &sdk.ListMultipartUploadsInput{Bucket: bucket})).Uploads[0].UploadId, *id)
	listed := must(s.ListParts(ctx, &sdk.ListPartsInput{Bucket: bucket, Key: key, UploadId: id, PartNumberMarker: new("1"), MaxParts: new(int32(1))}))
	s.same(fmt.Sprint(*listed.Parts[0].Size, *listed.IsTruncated), "3 true")

	sum := crc32.NewIEEE()
	io.WriteString(sum, big+"234end")
	complete := func(parts ...types.CompletedPart) string {
		return code(s.CompleteMultipartUpload(ctx, &sdk.CompleteMultipartUploadInput{
			Bucket: bucket, Key: key, UploadId: id, ChecksumCRC32: new(encodeSum(sum)), MultipartUpload: &types.CompletedMultipartUpload{Parts: parts},
		}))
	}
	s.same(complete(replaced, last), "InvalidPart")
	s.same(complete(last, first), "InvalidPartOrder")
	s.same(complete(first, last), "BadDigest")
	s.same(s.read(*key), "NoSuchKey")
	s.same(complete(first, middle, last), "OK")
	s.same(complete(first, middle, last), "OK") // as after a lost answer
	s.same(s.read(*key), big+"234end")
	s.same(*s.head(*key).ContentType, "video/mp4")
	s.same(s.tree(), access.Uploads+" dir dir/film source")
}

func TestUploadsAreAbortedOrExpire(t *testing.T) {
	s := serve(t)
	old := uploadDir(strings.Repeat("0", 16) + strings.Repeat("A", 26))
	s.write(old+"/00001", "honey")
	must(0, os.Chtimes(s.path(old), time.Time{}, time.Now().Add(-uploadLife-time.Hour)))
	id := must(s.CreateMultipartUpload(t.Context(), &sdk.CreateMultipartUploadInput{Bucket: bucket, Key: new("a")})).UploadId
	for _, c := range [][3]string{{"b", *id, "NoSuchUpload"}, {"a", "..", "NoSuchUpload"}, {"a", *id, "OK"}, {"a", *id, "NoSuchUpload"}} {
		s.same(code(s.AbortMultipartUpload(t.Context(), &sdk.AbortMultipartUploadInput{Bucket: bucket, Key: &c[0], UploadId: &c[1]})), c[2])
	}
	s.same(s.tree(), access.Uploads)
}

func TestAPartCannotChangeTheACLOrTags(t *testing.T) {
	s := serve(t)
	id := must(s.CreateMultipartUpload(t.Context(), &sdk.CreateMultipartUploadInput{Bucket: bucket, Key: new("a"), ACL: "public-read"})).UploadId
	for _, c := range [][3]string{{aclHeader, "public-read", "200"}, {aclHeader, "private", "InvalidArgument"}, {taggingHeader, "a=b", "InvalidArgument"}} {
		s.same(s.signed("PUT /pot/a?partNumber=1&uploadId="+*id, "", c[0], c[1]), c[2])
	}
}
