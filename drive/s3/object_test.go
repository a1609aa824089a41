package s3

import (
	"crypto/md5"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"

	sdk "github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/users"
)

func TestObjectsAreFiles(t *testing.T) {
	s := serve(t)
	for _, key := range []string{"a", "deep/er/日本語 +%&?#<>.txt", "line\nbreak"} {
		for _, content := range []string{"", "honey", strings.Repeat("0123456789", 150_000)} {
			s.same(*s.put(key, content), fmt.Sprintf(`"%x"`, md5.Sum([]byte(content))))
			s.same(*s.head(key).ETag, fmt.Sprintf(`"%x"`, md5.Sum([]byte(content))))
			s.same(s.read(key), content)
			s.same(string(must(os.ReadFile(s.path(key)))), content)
		}
	}
	s.same(s.get("a", sdk.GetObjectInput{Range: new("bytes=13-15")}), "345")
	s.same(s.get("a", sdk.GetObjectInput{Range: new("bytes=-2")}), "89")
	s.same(s.get("a", sdk.GetObjectInput{Range: new("bytes=9999999-")}), "InvalidRange")
	s.same(s.get("a", sdk.GetObjectInput{IfMatch: new("other")}), "PreconditionFailed")
	s.same(s.get("a", sdk.GetObjectInput{IfNoneMatch: s.head("a").ETag}), "NotModified")
	s.same(s.read("deep"), "NoSuchKey")
}

func TestHeadersLastUntilAProgramChangesTheFile(t *testing.T) {
	s := serve(t)
	in := input("a b+c", "honey")
	in.ContentType, in.ContentEncoding, in.Metadata = new("text/x-honey"), new("br"), map[string]string{"colour": "gold"}
	etag := *must(s.PutObject(t.Context(), in)).ETag
	copying := &sdk.CopyObjectInput{Bucket: bucket, Key: new("b"), CopySource: new("pot/a%20b%2Bc"), CopySourceIfMatch: &etag}
	must(s.CopyObject(t.Context(), copying))
	h := s.head("b")
	s.same(fmt.Sprintln(*h.ETag, *h.ContentType, *h.ContentEncoding, *h.ContentLength, h.Metadata), etag+" text/x-honey br 5 map[colour:gold]\n")
	s.write("a b+c", "nectar")
	s.same(s.read("a b+c"), "nectar") // the SDK would refuse it with the old checksum
	s.same(code(s.CopyObject(t.Context(), copying)), "PreconditionFailed")
	s.same(s.read("b"), "honey")
}

// damage changes "honey" in a request's body after it was signed.
type damage struct{ *http.Client }

func (d damage) Do(r *http.Request) (*http.Response, error) {
	r.Body = io.NopCloser(strings.NewReader(strings.Replace(string(must(io.ReadAll(r.Body))), "honey", "money", 1)))
	return d.Client.Do(r)
}

func TestDamagedUploadsChangeNothing(t *testing.T) {
	s := serve(t)
	damaged := func(o *sdk.Options) { o.HTTPClient = damage{s.web.Client()} }
	for _, algorithm := range []types.ChecksumAlgorithm{"CRC32", "CRC32C", "CRC64NVME", "SHA1", "SHA256"} {
		for _, key := range []string{"a", "new/b"} {
			good, bad := input("a", "wax"), input(key, "honey")
			good.ChecksumAlgorithm, bad.ChecksumAlgorithm = algorithm, algorithm
			must(s.PutObject(t.Context(), good))
			s.same(code(s.PutObject(t.Context(), bad, damaged)), "BadDigest")
			s.same(s.read("a"), "wax")
		}
	}
	in := input("a", "honey")
	in.ContentMD5 = new("1B2M2Y8AsgTpgAmY7PhCfg==")
	s.same(code(s.PutObject(t.Context(), in)), "BadDigest")
	deletion := &sdk.DeleteObjectsInput{Bucket: bucket, Delete: &types.Delete{Objects: []types.ObjectIdentifier{{Key: new("honey")}}}}
	s.same(code(s.DeleteObjects(t.Context(), deletion, damaged)), "XAmzContentSHA256Mismatch")
	s.same(s.tree(), "a")
}

func TestWhatCannotBeDoneIsRefused(t *testing.T) {
	s := serve(t)
	s.put("dir/file", "honey")
	outside := t.TempDir()
	must(0, os.Symlink(outside, s.path("out")))
	for key, want := range map[string]string{
		"../x": "InvalidArgument", "a//b": "InvalidArgument", "/a": "InvalidArgument", "new/": "InvalidArgument", access.Uploads + "/x": "InvalidArgument",
		strings.Repeat("x", 256): "KeyTooLongError", "dir": "KeyConflict", "dir/file/x": "KeyConflict", "out/x": "NoSuchKey",
	} {
		s.same(code(s.PutObject(t.Context(), input(key, "wax"))), want)
	}
	in := input("dir/file", "wax")
	in.ServerSideEncryption = "AES256"
	s.same(code(s.PutObject(t.Context(), in)), "NotImplemented")
	s.same(code(s.PutObjectAcl(t.Context(), &sdk.PutObjectAclInput{Bucket: bucket, Key: in.Key, ACL: "public-read-write"})), "NotImplemented")
	s.same(code(s.DeleteBucket(t.Context(), &sdk.DeleteBucketInput{Bucket: bucket})), "BucketNotEmpty")
	s.same(s.read("dir/file"), "honey")
	s.same(s.tree(), "dir dir/file out")
	s.same(fmt.Sprint(must(os.ReadDir(outside))), "[]")
}

func TestKeysAndPresignedURLs(t *testing.T) {
	s := serve(t)
	status := func(method, url, body string) string {
		resp := must(s.web.Client().Do(must(http.NewRequest(method, url, strings.NewReader(body)))))
		defer resp.Body.Close()
		return fmt.Sprint(resp.StatusCode, resp.Header.Get("Content-Security-Policy"))
	}
	signer := sdk.NewPresignClient(s.Client)
	put := must(signer.PresignPutObject(t.Context(), &sdk.PutObjectInput{Bucket: bucket, Key: new("a.html")})).URL
	get := must(signer.PresignGetObject(t.Context(), &sdk.GetObjectInput{Bucket: bucket, Key: new("a.html")})).URL
	s.same(status("PUT", put, "honey"), "200")
	s.same(status("GET", get, ""), "200sandbox")
	s.same(status("DELETE", get, ""), "403")
	s.same(status("GET", s.web.URL+"/pot/a.html", ""), "403")
	must(0, users.Set(s.users, "anna", "secret"))
	s.same(s.read("a.html"), "honey")
	must(users.Remove(s.users, "anna"))
	s.same(s.read("a.html"), "InvalidAccessKeyId")
	s.same(status("GET", get, ""), "403")
}

func TestOneConditionalWriteWinsAmongGateways(t *testing.T) {
	s := serve(t)
	gateways := []*site{s, serveDir(t, s.dir)}
	match, none := (*string)(nil), new("*")
	for round := range 10 {
		var all sync.WaitGroup
		winners := make(chan string, 6)
		for i := range cap(winners) {
			all.Go(func() {
				in := input("lock", fmt.Sprint(round, i))
				in.IfMatch, in.IfNoneMatch = match, none
				if code(gateways[i%2].PutObject(t.Context(), in)) == "OK" {
					winners <- fmt.Sprint(round, i)
				}
			})
		}
		all.Wait()
		if len(winners) != 1 {
			t.Fatalf("round %d has %d winners", round, len(winners))
		}
		s.same(s.read("lock"), <-winners)
		match, none = s.head("lock").ETag, nil
	}
}

func TestDeletionPrunesOnlyImpliedDirectories(t *testing.T) {
	s := serve(t)
	s.write("mine/a", "")
	s.put("folder/", "")
	s.put("folder/a", "")
	s.put("x/y/a", "")
	var objects []types.ObjectIdentifier
	for _, key := range []string{"mine/a", "folder/a", "x/y/a", "never/there", "mine", "../pot"} {
		objects = append(objects, types.ObjectIdentifier{Key: &key})
	}
	out := must(s.DeleteObjects(t.Context(), &sdk.DeleteObjectsInput{Bucket: bucket, Delete: &types.Delete{Objects: objects}}))
	s.same(fmt.Sprint(len(out.Deleted), len(out.Errors)), "5 1")
	s.same(s.list("", "", "", 1), "folder/ mine/")
	must(s.DeleteObject(t.Context(), &sdk.DeleteObjectInput{Bucket: bucket, Key: new("folder/")}))
	s.same(s.tree(), "mine")
	s.same(*must(s.ListBuckets(t.Context(), nil)).Buckets[0].Name, "pot")
	must(s.DeleteBucket(t.Context(), &sdk.DeleteBucketInput{Bucket: bucket}))
	s.same(s.read("a"), "NoSuchBucket")
}

func TestPruningDoesNotFailWriters(t *testing.T) {
	s := serve(t)
	var all sync.WaitGroup
	for _, key := range []string{"x/y/a", "x/y/b", "x/z/c"} {
		all.Go(func() {
			for range 30 {
				s.same(code(s.PutObject(t.Context(), input(key, "honey"))), "OK")
				s.same(code(s.DeleteObject(t.Context(), &sdk.DeleteObjectInput{Bucket: bucket, Key: &key})), "OK")
			}
		})
	}
	all.Wait()
	s.same(s.tree(), "")
}
