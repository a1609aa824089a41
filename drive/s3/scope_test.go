package s3

import (
	"bytes"
	"fmt"
	"os"
	"testing"

	"github.com/aws/aws-sdk-go-v2/credentials"
	sdk "github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/honeyant/honeyant/api/accounts"
	"github.com/honeyant/honeyant/drive/users"
)

func (s *site) limit(scope users.Scope) {
	key, o := must(users.AddS3Key(s.users, "otto", scope)), s.Options()
	o.Credentials = credentials.NewStaticCredentialsProvider(key.ID, key.Secret, "")
	s.Client = sdk.New(o)
}

func TestKeyLimitedToBuckets(t *testing.T) {
	s, ctx, own := serve(t), t.Context(), new("own")
	s.put("a", "private")
	s.limit(users.Scope{Buckets: []string{"zoo", *own, "later"}})
	must(s.CreateBucket(ctx, &sdk.CreateBucketInput{Bucket: own}))
	must(s.CreateBucket(ctx, &sdk.CreateBucketInput{Bucket: new("zoo")}))
	must(s.PutObject(ctx, &sdk.PutObjectInput{Bucket: own, Key: own}))
	for _, got := range []string{
		s.read("a"),
		code(s.PutObject(ctx, input("a", "changed"))),
		code(s.ListObjectsV2(ctx, &sdk.ListObjectsV2Input{Bucket: bucket})),
		code(s.CreateBucket(ctx, &sdk.CreateBucketInput{Bucket: new("other")})),
		code(s.CopyObject(ctx, &sdk.CopyObjectInput{Bucket: own, Key: own, CopySource: new("pot/a")})),
	} {
		s.same(got, "AccessDenied")
	}
	listed := ""
	for pages := sdk.NewListBucketsPaginator(s, &sdk.ListBucketsInput{MaxBuckets: new(int32(1))}); pages.HasMorePages(); {
		for _, b := range must(pages.NextPage(ctx)).Buckets {
			listed += *b.Name + " "
		}
	}
	s.same(listed, "own zoo ")
}

func TestReadOnlyKey(t *testing.T) {
	s, ctx := serve(t), t.Context()
	s.put("a", "kept")
	s.limit(users.Scope{ReadOnly: true})
	s.same(code(s.PutObject(ctx, input("a", "changed"))), "AccessDenied")
	s.same(code(s.DeleteObject(ctx, &sdk.DeleteObjectInput{Bucket: bucket, Key: new("a")})), "AccessDenied")
	s.same(code(s.CreateMultipartUpload(ctx, &sdk.CreateMultipartUploadInput{Bucket: bucket, Key: new("a")})), "AccessDenied")
	s.same(s.read("a"), "kept")

	// A typing error must not widen the key.
	must(0, os.WriteFile(s.users, bytes.ReplaceAll(must(os.ReadFile(s.users)), []byte(":ro\n"), []byte(":read\n")), 0o600))
	s.same(s.read("a"), "InvalidAccessKeyId")
}

func TestKeysReachOnlyTheirUsersFolders(t *testing.T) {
	s, ctx := serve(t), t.Context()
	s.put("home/anna/diary", "private")
	s.put("shared/news", "for all")
	must(s.CreateBucket(ctx, &sdk.CreateBucketInput{Bucket: new("other")}))
	hers := must(s.CreateMultipartUpload(ctx, &sdk.CreateMultipartUploadInput{Bucket: bucket, Key: new("home/anna/film")})).UploadId
	must(0, users.SetFolder(s.users, users.Folder{User: accounts.Everybody, Path: s.path("home/" + accounts.EachUser)}))
	must(0, users.SetFolder(s.users, users.Folder{User: accounts.Everybody, Path: s.path("shared"), ReadOnly: true}))
	s.limit(users.Scope{})

	s.put("home/otto/own", "his")
	must(0, os.Symlink("../anna/diary", s.path("home/otto/link")))
	s.same(s.list("", "", "", 1), "home/otto/own shared/news")
	s.same(s.list("home/", "/", "", 1), "home/otto/")
	s.same(fmt.Sprint(len(must(s.ListBuckets(ctx, nil)).Buckets)), "1")
	his := must(s.CreateMultipartUpload(ctx, &sdk.CreateMultipartUploadInput{Bucket: bucket, Key: new("home/otto/film")})).UploadId
	listed := must(s.ListMultipartUploads(ctx, &sdk.ListMultipartUploadsInput{Bucket: bucket})).Uploads
	s.same(fmt.Sprint(len(listed), *listed[0].UploadId), fmt.Sprint(1, *his))
	for _, got := range []string{
		s.read("home/anna/diary"),
		s.read("home/otto/link"),
		code(s.CopyObject(ctx, &sdk.CopyObjectInput{Bucket: bucket, Key: new("home/otto/copy"), CopySource: new("pot/home/anna/diary")})),
	} {
		s.same(got, "NoSuchKey")
	}
	for _, got := range []string{
		code(s.PutObject(ctx, input("home/anna/diary", "changed"))),
		code(s.PutObject(ctx, input("shared/news", "changed"))),
		code(s.DeleteObject(ctx, &sdk.DeleteObjectInput{Bucket: bucket, Key: new("home/anna/diary")})),
		code(s.DeleteObject(ctx, &sdk.DeleteObjectInput{Bucket: bucket, Key: new("shared/")})),
		code(s.CreateMultipartUpload(ctx, &sdk.CreateMultipartUploadInput{Bucket: bucket, Key: new("shared/a")})),
		code(s.ListParts(ctx, &sdk.ListPartsInput{Bucket: bucket, Key: new("home/anna/film"), UploadId: hers})),
		code(s.AbortMultipartUpload(ctx, &sdk.AbortMultipartUploadInput{Bucket: bucket, Key: new("home/anna/film"), UploadId: hers})),
		code(s.CreateBucket(ctx, &sdk.CreateBucketInput{Bucket: new("new")})),
		code(s.DeleteBucket(ctx, &sdk.DeleteBucketInput{Bucket: bucket})),
	} {
		s.same(got, "AccessDenied")
	}
}
