package s3

import (
	"net/url"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/drive/users"
)

// ontoItself are the headers of a copy of pot/a that may go to the same key.
var ontoItself = []string{copySource, "pot/a", "X-Amz-Metadata-Directive", "REPLACE"}

func TestCreateBucketLeavesOneThatExists(t *testing.T) {
	const exists = "BucketAlreadyOwnedByYou"
	s, public := serve(t), []string{aclHeader, "public-read"}
	anna := s.key
	s.put("salaries", "secret")
	s.key = must(users.AddS3Key(s.users, "otto", users.Scope{}))
	s.same(s.signed("PUT /pot", "", public...), exists) // as rclone does before an upload
	s.same(s.signed("PUT /pot/logo", "bee", public...), "200")
	s.same(s.visit("GET /pot")+s.visit("GET /pot/logo"), "AccessDenied200 bee")
	s.key = anna
	s.same(s.signed("GET /pot/salaries", ""), "200 secret")

	tagged := func(value string) string {
		return "<CreateBucketConfiguration><Tags><Tag><Key>k</Key><Value>" + value + "</Value></Tag></Tags></CreateBucketConfiguration>"
	}
	for range 2 {
		s.same(s.signed("PUT /www", tagged("first"), public...), "200")
	}
	s.same(s.signed("PUT /www", tagged("second"), public...), exists)
	s.same(s.signed("PUT /www", "")+s.signed("PUT /www", "", aclHeader, "private"), "200"+exists)
	s.same(s.visit("GET /www")[:3], "200")
	if tags := s.signed("GET /www?tagging", ""); !strings.Contains(tags, "first") {
		t.Error(tags)
	}

	must(0, users.Set(s.users, "otto", "a long password")) // so public-read could not hold
	s.same(s.signed("PUT /pot", "", public...)+s.signed("PUT /fresh", "", public...), exists+"NotImplemented")
}

func TestCopyToItselfMustChangeSomething(t *testing.T) {
	s := serve(t)
	s.same(s.signed("PUT /pot/a", "honey", aclHeader, "public-read"), "200")
	s.same(s.signed("PUT /pot/a", "", copySource, "/pot/%61"), "InvalidRequest")
	s.same(s.visit("GET /pot/a"), "200 honey")
	s.same(s.signed("PUT /pot/a", "", copySource, "pot/a", "X-Amz-Storage-Class", "STANDARD")[:3], "200")
	s.same(s.signed("PUT /pot/a", "", ontoItself...)[:3], "200")
}

func TestListReturnsItsPrefixToAllDecoders(t *testing.T) {
	s := serve(t)
	for prefix, want := range map[string]string{"\n": "&#xA;", "ä b": "ä b", "5%+": "5%25%2B", "\x01": "%01"} {
		page := s.signed("GET /pot?encoding-type=url&prefix="+strings.ReplaceAll(url.QueryEscape(prefix), "+", "%20"), "")
		if !strings.Contains(page, "<Prefix>"+want+"</Prefix>") {
			t.Errorf("%q: %s", prefix, page)
		}
	}
}
