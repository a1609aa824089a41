package s3

import (
	"crypto/hmac"
	"crypto/sha1"
	"fmt"
	"io"
	"net/url"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api/accounts"
	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/users"
)

// linkV2 returns the parameters that sign a text, in which @ stands for the time of expiry.
// test/doors has the links of the real boto3.
func linkV2(key users.Key, life time.Duration, text string) string {
	expires := fmt.Sprint(time.Now().Add(life).Unix())
	mac := hmac.New(sha1.New, []byte(key.Secret))
	io.WriteString(mac, strings.Replace(text, "@", expires, 1))
	return url.Values{"AWSAccessKeyId": {key.ID}, "Expires": {expires}, "Signature": {encodeSum(mac)}}.Encode()
}

func TestLinksOfVersion2(t *testing.T) {
	s := serve(t)
	s.put("a b/蜂+", "honey")
	const path = "/pot/a%20b/%E8%9C%82%2B"
	get := func(key users.Key, life time.Duration) string {
		return s.do(s.request("GET "+path+"?"+linkV2(key, life, "GET\n\n\n@\n"+path), ""))
	}
	s.same(get(s.key, time.Hour), "200 honey")
	s.same(get(s.key, 7*24*time.Hour), "200 honey")
	s.same(get(s.key, 7*24*time.Hour+time.Hour), "InvalidRequest")
	s.same(get(s.key, -2*time.Second), "AccessDenied")
	s.same(get(users.Key{ID: s.key.ID, Secret: "other"}, time.Hour), wrongSignature)
	s.same(get(users.Key{ID: "none"}, time.Hour), "InvalidAccessKeyId")

	link := linkV2(s.key, time.Hour, "GET\n\n\n@\n"+path+"?response-content-disposition=attachment; filename=a&b")
	resp := must(s.web.Client().Do(s.request("GET "+strings.TrimPrefix(path, "/pot")+"?v=17&response-content-disposition=attachment%3B%20filename%3Da%26b&"+link, "", "Host", "pot.s3.test")))
	resp.Body.Close()
	s.same(fmt.Sprint(resp.StatusCode, resp.Header.Get("Content-Disposition")), "200attachment; filename=a&b")

	link = linkV2(s.key, time.Hour, "PUT\n\n\n@\nx-amz-meta-by:anna\n/pot/up")
	s.same(s.do(s.request("PUT /pot/up?x-amz-meta-by=anna&"+link, "new", "Content-Type", "text/plain")), "200")
	s.same(s.read("up")+" "+s.head("up").Metadata["by"]+" "+*s.head("up").ContentType, "new anna text/plain")
	begun := s.do(s.request("POST /pot/up?uploads&"+linkV2(s.key, time.Hour, "POST\n\n\n@\n/pot/up?uploads"), ""))
	s.same(fmt.Sprint(strings.Contains(begun, "<UploadId>")), "true")

	s.same(s.do(s.request("GET /pot?prefix=a&"+linkV2(s.key, time.Hour, "GET\n\n\n@\n/pot/"), "")), "InvalidRequest")
	s.same(s.do(s.request("GET /pot/up?AWSAccessKeyId="+s.key.ID, "")), "AccessDenied")
	s.same(s.do(s.request("GET /pot/up", "", "Authorization", "AWS "+s.key.ID+":c2lnbmVk")), "InvalidRequest")
}

func TestALinkOfVersion2DoesOnlyWhatWasSigned(t *testing.T) {
	s := serve(t)
	s.put("a", "kept")
	s.put("secret", "hidden")
	read := linkV2(s.key, time.Hour, "GET\n\n\n@\n/pot/a?response-content-type=image/png")
	write := linkV2(s.key, time.Hour, "PUT\n\nimage/png\n@\nx-amz-acl:private\nx-amz-meta-by:anna\n/pot/a")
	download := linkV2(s.key, time.Hour, "GET\n\n\n@\n/pot/a?response-cache-control=private&response-content-disposition=attachment")
	s.same(s.do(s.request("GET /pot/a?response-cache-control=private&response-content-disposition=attachment&"+download, "")), "200 kept")
	const asSigned, png = "x-amz-acl=private&x-amz-meta-by=anna&", "response-content-type=image/png&"
	for _, c := range [][]string{
		{"GET /pot/secret?" + png + read},
		{"GET /pot/a?" + read},
		{"GET /pot/a?response-cache-control=private%26response-content-disposition%3Dattachment&" + download},
		{"GET /pot/a?response-content-type=text/html&" + read},
		{"GET /pot/a?" + png + "response-content-type=text/html&" + read},
		{"GET /pot/a?" + png + "response-cache-control=public&" + read},
		{"GET /pot/a?response-content-type%3Dimage/png&" + read},
		{"GET /pot/a?" + png + "attributes&" + read},
		{"GET /pot/a?" + png + strings.Replace(read, "Expires=", "Expires=1", 1)},
		{"GET /pot/a?" + png + read, "Host", "other.s3.test"},
		{"DELETE /pot/a?" + png + read},
		{"PUT /pot/a?" + asSigned + write, "Content-Type", "text/html"},
		{"PUT /pot/a?" + asSigned + write},
		{"PUT /pot/a?" + asSigned + "tagging&" + write, "Content-Type", "image/png"},
		{"PUT /pot/a?" + asSigned + "X-Amz-Acl=public-read&" + write, "Content-Type", "image/png"},
		{"PUT /pot/a?" + asSigned + "x-amz-copy-source=pot/secret&" + write, "Content-Type", "image/png"},
		{"PUT /pot/a?" + asSigned + write, "Content-Type", "image/png", "X-Amz-Copy-Source", "pot/secret"},
		{"PUT /pot/a?x-amz-acl=private%0Ax-amz-meta-by:anna&" + write, "Content-Type", "image/png"},
	} {
		if got := s.do(s.request(c[0], "", c[1:]...)); got != wrongSignature {
			t.Errorf("%q: %s", c, got)
		}
	}
	s.same(s.do(s.request("GET /pot/a?"+png+read, "")), "200 kept")
	s.same(s.do(s.request("PUT /pot/a?content-type=image/png&"+asSigned+write, "new", "Content-Type", "image/png")), "200")
}

func TestALinkOfVersion2HasOnlyTheRightsOfItsKey(t *testing.T) {
	s := serve(t)
	s.put("home/anna/diary", "private")
	s.put("home/otto/own", "his")
	must(0, users.SetFolder(s.users, users.Folder{User: accounts.Everybody, Path: s.path("home/" + accounts.EachUser)}))
	try := func(key users.Key, method, path string) string {
		return s.do(s.request(method+" "+path+"?"+linkV2(key, time.Hour, method+"\n\n\n@\n"+path), ""))
	}
	reader := must(users.AddS3Key(s.users, "otto", users.Scope{ReadOnly: true}))
	s.same(try(reader, "GET", "/pot/home/otto/own"), "200 his")
	s.same(try(reader, "GET", "/pot/home/anna/diary"), "NoSuchKey")
	s.same(try(reader, "PUT", "/pot/home/otto/own"), "AccessDenied")
	s.same(try(must(users.AddS3Key(s.users, "otto", users.Scope{})), "PUT", "/pot/home/anna/diary"), "AccessDenied")
	s.same(try(must(users.AddS3Key(s.users, "otto", users.Scope{Buckets: []string{"zoo"}})), "GET", "/pot/home/otto/own"), "AccessDenied")
}

func TestALinkOfVersion2WorksOnlyWhereItMustBeMeant(t *testing.T) {
	s := serve(t)
	s.put("a", "honey")
	try := func(method, path, signed string) string {
		return s.do(s.request(method+" "+path+"?"+linkV2(s.key, time.Hour, method+"\n\n\n@\n"+signed), ""))
	}
	own, other := s.path(".."), t.TempDir()
	for _, dir := range []string{own, other} {
		access.Announce(t.Context(), access.FrontEnd{Dir: dir, Visitor: access.Visitor{Users: users.Open(s.users)}, Buckets: true})
	}
	s.same(try("GET", "/pot/a", "/pot/a"), "200 honey")
	s.same(try("PUT", "/new", "/new/"), "InvalidRequest")
	must(0, os.Mkdir(other+"/pot", 0o755))
	s.same(try("GET", "/pot/a", "/pot/a"), "InvalidRequest")
	must(0, users.Record(s.users, users.Drives{Dirs: []string{own}}, time.Time{}))
	s.same(try("GET", "/pot/a", "/pot/a"), "200 honey")
}
