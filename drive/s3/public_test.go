package s3

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	sdk "github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"github.com/honeyant/honeyant/api/accounts"
	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/users"
)

func (s *site) visit(line string) string { return s.do(s.request(line, "")) }

// seen returns the keys of a list without a signature.
func (s *site) seen(query string) string {
	answer := s.visit("GET /pot?" + query)
	if !strings.HasPrefix(answer, "200") {
		return answer
	}
	return fmt.Sprint(regexp.MustCompile(`<Key>[^<]*`).FindAllString(answer, -1))
}

const download = `{"Version": "2012-10-17", "Statement": [
	{"Effect": "Allow", "Principal": {"AWS": ["*"]}, "Action": ["s3:GetBucketLocation"], "Resource": ["arn:aws:s3:::pot"], "Sid": ""},
	{"Effect": "Allow", "Principal": "*", "Action": "s3:ListBucket", "Resource": "arn:aws:s3:::pot", "Condition": {"StringEquals": {"s3:prefix": ["www/"]}}},
	{"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::pot/www/*"}]}`

func TestAPolicyLetsAnybodyRead(t *testing.T) {
	s := serve(t)
	for _, key := range []string{"www/a", "www/closed/b", "www/own", "private"} {
		s.put(key, "honey")
	}
	s.same(s.visit("GET /pot/www/a"), "AccessDenied")
	must(s.PutBucketPolicy(t.Context(), &sdk.PutBucketPolicyInput{Bucket: bucket, Policy: new(download)}))
	s.restart()
	s.same(*must(s.GetBucketPolicy(t.Context(), &sdk.GetBucketPolicyInput{Bucket: bucket})).Policy, download)
	s.same(s.visit("GET /pot/www/a"), "200 honey")
	s.same(s.visit("GET /pot/www/none"), "NoSuchKey")

	must(0, os.Chmod(s.path("www/closed"), 0o750))
	must(0, os.Chmod(s.path("www/own"), 0o640))
	s.same(s.seen("prefix=www/"), "[<Key>www/a <Key>www/own]")
	must(0, os.Symlink("closed/b", s.path("www/link")))
	for _, line := range []string{
		"GET /pot/private", "GET /pot/none", "GET /pot", "GET /pot?prefix=p", "GET /", "GET /none/a", "GET /pot/www/closed/b", "GET /pot/www/own", "GET /pot/www/link",
		"PUT /pot/www/a", "DELETE /pot/www/a", "POST /pot/www/a?uploads", "GET /pot?policy", "DELETE /pot?policy", "GET /pot/www/a?tagging", "GET /pot?uploads",
	} {
		s.same(line+s.visit(line), line+"AccessDenied")
	}
	s.same(s.visit("GET /pot/www/a?response-content-type=application/pdf"), "InvalidRequest")
	for _, change := range [][3]string{
		{`"Allow"`, `"Deny"`, "NotImplemented"}, {"s3:GetObject", "s3:*", "NotImplemented"}, {`["*"]`, `["otto"]`, "NotImplemented"},
		{`"Action"`, `"NotAction"`, "NotImplemented"}, {"s3:prefix", "aws:SourceIp", "NotImplemented"}, {"StringEquals", "StringNotEquals", "NotImplemented"},
		{":::pot/", ":::pan/", "MalformedPolicy"}, {"}]}", "}", "MalformedPolicy"},
	} {
		s.same(s.signed("PUT /pot?policy", strings.Replace(download, change[0], change[1], 1)), change[2])
	}

	must(0, users.SetFolder(s.users, users.Folder{User: "anna", Path: s.path("")}))
	s.same(s.visit("GET /pot/www/a"), "AccessDenied")
	must(0, users.SetFolder(s.users, users.Folder{User: accounts.Anonymous, Path: s.path("www"), ReadOnly: true}))
	s.same(s.visit("GET /pot/www/a"), "200 honey")
	s.same(s.signed("DELETE /pot?policy", ""), "204")
	s.same(s.visit("GET /pot/www/a"), "AccessDenied")
}

func TestPublicReadHoldsForOneKeyAndContent(t *testing.T) {
	s, ctx := serve(t), t.Context()
	publish := func() {
		s.same(s.signed("PUT /pot/a", "honey", aclHeader, "public-read"), "200")
		s.same(s.visit("GET /pot/a"), "200 honey")
	}
	for _, hide := range []func(){
		func() { s.put("a", "other") },
		func() { s.write("a", "changed") },
		func() { s.same(s.signed("PUT /pot/a?acl", "", aclHeader, "private"), "200") },
		func() { s.signed("PUT /pot/a", "", ontoItself...) },
		func() { must(0, os.Rename(s.path("a"), s.path("b"))) },
	} {
		publish()
		hide()
		s.same(s.visit("GET /pot/a")+s.visit("GET /pot/b"), "AccessDeniedAccessDenied")
	}
	publish()
	acl := must(s.GetObjectAcl(ctx, &sdk.GetObjectAclInput{Bucket: bucket, Key: new("a")}))
	s.same(fmt.Sprint(acl.Grants[0].Grantee.Type, acl.Grants[0].Permission, acl.Grants[1].Permission), "GroupREADFULL_CONTROL")
	s.same(s.seen(""), "AccessDenied")
	grants := &sdk.PutBucketAclInput{Bucket: bucket, AccessControlPolicy: &types.AccessControlPolicy{Owner: acl.Owner, Grants: acl.Grants}}
	must(s.PutBucketAcl(ctx, grants))
	s.same(s.seen(""), "[<Key>a <Key>b]")
	s.same(s.visit("GET /pot/b"), "AccessDenied")
	acl.Grants[0].Permission = types.PermissionWrite
	s.same(code(s.PutBucketAcl(ctx, grants)), "NotImplemented")
	s.same(s.signed("PUT /pot?acl", "", aclHeader, "private"), "200")
	s.same(s.seen(""), "AccessDenied")
}

func TestPrivateLeavesAPolicyInForce(t *testing.T) {
	s := serve(t)
	s.put("www/a", "honey")
	s.same(s.signed("PUT /pot?policy", download), "204")
	for _, line := range []string{"PUT /pot/www/b", "POST /pot/www/b?uploads", "PUT /pot/www/a?acl", "PUT /pot?acl", "PUT /pot", "PUT /pot/b", "PUT /new"} {
		s.same(line+s.signed(line, "", aclHeader, "private")[:3], line+"200")
	}
	ownerAlone := strings.TrimPrefix(s.signed("GET /pot/b?acl", ""), "200 ")
	s.same(s.signed("PUT /pot/b?acl", ownerAlone), "200")
	s.same(s.signed("PUT /pot/www/a?acl", ownerAlone), "200")
	s.same(s.visit("GET /pot/www/a")+s.visit("GET /pot/b"), "200 honeyAccessDenied")
}

func TestCORS(t *testing.T) {
	s := serve(t)
	ask := func(line string, headers ...string) string {
		resp := must(s.web.Client().Do(s.request(line, "", headers...)))
		resp.Body.Close()
		get := func(name string) string { return resp.Header.Get("Access-Control-" + name) }
		return strings.Join(strings.Fields(fmt.Sprintln(resp.StatusCode, get("Allow-Origin"), get("Allow-Headers"), get("Expose-Headers"), get("Allow-Credentials"))), " ")
	}
	const origin = "https://app.example.test"
	s.same(ask("OPTIONS /pot/a", "Origin", origin, requestMethod, "PUT"), "403")
	rules := []types.CORSRule{
		{AllowedOrigins: []string{"https://*.example.test"}, AllowedMethods: []string{"PUT"}, AllowedHeaders: []string{"X-Amz-*"}, ExposeHeaders: []string{"ETag"}},
		{AllowedOrigins: []string{"*"}, AllowedMethods: []string{"GET"}, MaxAgeSeconds: new(int32(60))},
	}
	must(s.PutBucketCors(t.Context(), &sdk.PutBucketCorsInput{Bucket: bucket, CORSConfiguration: &types.CORSConfiguration{CORSRules: rules}}))
	got := must(s.GetBucketCors(t.Context(), &sdk.GetBucketCorsInput{Bucket: bucket})).CORSRules
	s.same(fmt.Sprint(got[0], *got[1].MaxAgeSeconds), fmt.Sprint(rules[0], 60))
	must(0, users.SetFolder(s.users, users.Folder{User: "anna", Path: s.path("")}))
	s.same(ask("OPTIONS /pot/a", "Origin", origin, requestMethod, "PUT", askedHeaders, "x-amz-date"), "200 "+origin+" x-amz-date ETag")
	s.same(ask("OPTIONS /pot/a", "Origin", origin, requestMethod, "PUT", askedHeaders, "x-amz-date, other"), "403")
	s.same(ask("OPTIONS /pot/a", "Origin", origin+".evil.test", requestMethod, "PUT"), "403")
	s.same(ask("OPTIONS /pot/a", "Origin", origin, requestMethod, "DELETE"), "403")
	s.same(ask("PUT /pot/a", "Origin", origin), "403 "+origin+" ETag")
	s.same(ask("GET /pot/a", "Origin", origin), "403 *")
	s.same(s.signed("PUT /pot?cors", "<CORSConfiguration><CORSRule><AllowedOrigin>*</AllowedOrigin><AllowedMethod>GET</AllowedMethod><Except>a</Except></CORSRule></CORSConfiguration>"), "MalformedXML")
	s.same(s.signed("DELETE /pot?cors", ""), "204")
	s.same(s.signed("GET /pot?cors", ""), "NoSuchCORSConfiguration")
}

func TestTags(t *testing.T) {
	s := serve(t)
	tags := func(key string) (text string) {
		for _, t := range must(s.GetObjectTagging(t.Context(), &sdk.GetObjectTaggingInput{Bucket: bucket, Key: &key})).TagSet {
			text += *t.Key + "=" + *t.Value + " "
		}
		return text
	}
	const gold = "<Tagging><TagSet><Tag><Key>colour</Key><Value>gold</Value></Tag></TagSet></Tagging>"
	s.same(s.signed("PUT /pot/a", "honey", taggingHeader, "b=%3C%26&a"), "200")
	s.signed("PUT /pot/copy", "", copySource, "pot/a")
	etag := *s.head("a").ETag
	s.same(s.signed("PUT /pot/a?tagging", gold), "200")
	s.same(tags("copy")+tags("a")+*s.head("a").ETag, "a= b=<& colour=gold "+etag)
	s.write("file", "from a mount")
	s.same(s.signed("PUT /pot/file?tagging", gold)+tags("file"), "200colour=gold ")
	s.same(s.signed("DELETE /pot/file?tagging", "")+tags("file"), "204")
	s.put("a", "new")
	s.same(tags("a"), "")
	for _, bad := range []string{"a=1&a=2", "=1", "a&b&c&d&e&f&g&h&i&j&k", "a=" + strings.Repeat("v", maxTagValue+1), "a=%01"} {
		s.same(s.signed("PUT /pot/a", "", taggingHeader, bad), "InvalidTag")
	}
	s.same(s.signed("GET /pot?tagging", ""), "NoSuchTagSet")
	s.same(s.signed("PUT /pot?tagging", gold), "204")
	s.same(*must(s.GetBucketTagging(t.Context(), &sdk.GetBucketTaggingInput{Bucket: bucket})).TagSet[0].Value, "gold")

	must(0, users.SetFolder(s.users, users.Folder{User: "anna", Path: s.path(""), ReadOnly: true}))
	for _, line := range []string{"DELETE /pot/a?tagging", "DELETE /pot?tagging", "DELETE /pot?cors", "DELETE /pot?policy"} {
		s.same(s.signed(line, ""), "AccessDenied")
	}
}

func FuzzPolicy(f *testing.F) {
	f.Add(download)
	f.Add(`{"Statement": {"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::*"}}`)
	f.Fuzz(func(t *testing.T, text string) {
		p, err := parsePolicy(text, "pot")
		if p.allows("s3:PutObject", "pot/www/a", "") || err != nil && p.allows(getObject, "pot/www/a", "") {
			t.Errorf("%v allows too much", p)
		}
	})
}

func FuzzWildcard(f *testing.F) {
	f.Add("a*b?*c", "aabbäcc")
	f.Add("*a", "*ba*")
	f.Fuzz(func(t *testing.T, pattern, text string) {
		slow, err := regexp.Compile("(?s)^" + strings.NewReplacer(`\\`, `\\`, `\*`, ".*", `\?`, ".").Replace(regexp.QuoteMeta(pattern)) + "$")
		if err != nil {
			return // not UTF-8
		}
		if want := slow.MatchString(text); wildcard(pattern, text) != want {
			t.Errorf("want %t", want)
		}
	})
}

func TestPrivateLeavesOtherKeysTheirRights(t *testing.T) {
	s := serve(t)
	otto := must(users.AddS3Key(s.users, "otto", users.Scope{ReadOnly: true}))
	for _, acl := range []string{"private", "bucket-owner-read", "bucket-owner-full-control"} {
		for _, line := range []string{"PUT /new", "PUT /pot", "PUT /pot?acl", "PUT /pot/a", "POST /pot/a?uploads", "PUT /pot/a?acl"} {
			s.same(line+s.signed(line, "", aclHeader, acl)[:3], line+"200")
		}
		s.same(s.signed("PUT /pot/b", "", aclHeader, acl, copySource, "pot/a")[:3], "200")
	}
	s.same(s.signed("PUT /pot/a?acl", strings.TrimPrefix(s.signed("GET /pot/a?acl", ""), "200 ")), "200")
	s.key = otto
	s.same(s.signed("GET /pot/a", "")+s.visit("GET /pot/a"), "200AccessDenied")
}

func TestPublicReadLeavesOtherUsersWhatIsPublic(t *testing.T) {
	s, public := serve(t), []string{aclHeader, "public-read"}
	anna, otto := s.key, must(users.AddS3Key(s.users, "otto", users.Scope{}))
	s.put("closed", "wax")
	s.same(s.signed("PUT /pot/open", "honey", public...), "200")
	s.same(s.signed("PUT /pot?acl", "", public...), "200")

	s.key = otto
	s.same(s.signed("GET /pot/open", ""), "200 honey")
	s.same(fmt.Sprint(strings.Count(s.signed("GET /pot", ""), "<Key>")), "2")
	for _, line := range []string{
		"GET /pot/closed", "GET /pot/closed?attributes", "PUT /pot/open", "PUT /pot/new", "DELETE /pot/open", "POST /pot/new?uploads",
		"POST /pot?delete", "PUT /pot/closed?acl", "PUT /pot?acl", "PUT /pot?policy", "DELETE /pot",
	} {
		s.same(line+s.signed(line, ""), line+"AccessDenied")
	}
	s.same(s.signed("PUT /pot", "", aclHeader, "bucket-owner-full-control"), "BucketAlreadyExists")
	s.same(s.signed("PUT /own", ""), "200")
	s.same(s.signed("PUT /own/a", "", copySource, "pot/closed"), "AccessDenied")
	s.signed("PUT /own/a", "", copySource, "pot/open")
	s.same(s.signed("GET /own/a", ""), "200 honey")
	s.same(s.tree(), "closed open")

	s.key = anna
	s.same(s.signed("PUT /pot/new", ""), "200")
	s.same(s.signed("PUT /pot?acl", "", aclHeader, "bucket-owner-full-control"), "200")
	s.key = otto
	s.same(s.signed("DELETE /pot/new", ""), "204")
}

func TestPublicReadIsRefusedWhereOtherDoorsLetOthersWrite(t *testing.T) {
	s := serve(t)
	s.put("part/a", "honey")
	answers := func(want string) {
		t.Helper()
		s.same(s.signed("PUT /pot?acl", "", aclHeader, "public-read"), want)
	}
	for writes, want := range map[bool]string{false: "200", true: "NotImplemented"} {
		ctx, end := context.WithCancel(t.Context())
		access.Announce(ctx, access.FrontEnd{Dir: s.path("part"), Public: true, Writes: writes})
		answers(want)
		end()
	}
	must(0, users.Set(s.users, "otto", "a long password"))
	answers("NotImplemented")
	s.same(s.signed("PUT /new", "", aclHeader, "public-read")+s.signed("GET /new", ""), "NotImplementedNoSuchBucket")
	s.same(s.signed("PUT /pot/b", "", aclHeader, "public-read"), "200") // in S3, the bucket decides who writes

	must(0, users.SetFolder(s.users, users.Folder{User: "anna", Path: s.dir}))
	must(0, users.SetFolder(s.users, users.Folder{User: "otto", Path: s.path(""), ReadOnly: true}))
	answers("200")
	must(0, users.SetFolder(s.users, users.Folder{User: "otto", Path: s.path("part")}))
	answers("NotImplemented")
}

func TestPublicReadIgnoresAnAdministrator(t *testing.T) {
	s := serve(t)
	must(0, users.Set(s.users, "boss", "a long password"))
	must(0, users.SetFolder(s.users, users.Folder{User: "anna", Path: s.path("")}))
	must(0, users.SetFolder(s.users, users.Folder{User: "boss", Path: s.dir}))
	s.same(s.signed("PUT /pot?acl", "", aclHeader, "public-read"), "200")
}
