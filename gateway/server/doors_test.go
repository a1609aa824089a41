package server

import (
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api/spec"
)

func TestEachFrontEndGetsItsOwnDirectoryAndOptions(t *testing.T) {
	const users = `users "/users" `
	site := []string{"a.test"}
	for want, s := range map[string]Source{
		`"a.test" { dav "/drive" { } }`:  {Site: site, Dav: "/drive"},
		`"a.test" { s3 "/buckets" { } }`: {Site: site, S3: "/buckets"},
		`{ sftp "/drop" { } }`:           {SFTP: "/drop"},

		`{ sftp "/drop" { ` + users + `listen ":2200" } } "a.test" { s3 "/buckets" { ` + users + `pass_unsigned } ` +
			`dav "/drive" { ` + users + `anonymous "read" dashboard "off" } }`: {
			Site: site, Dav: "/drive", S3: "/buckets", SFTP: "/drop", SFTPListen: ":2200", Users: "/users", Anonymous: "read", Dashboard: "off",
		},
		`"a.test" { dav "/drive" { terminal "root" { admins "anna" "otto" } site "` + spec.SiteID("a.test") + `" } }`: {
			Site: site, Dav: "/drive", Terminal: "root", Admins: []string{"anna", "otto"},
		},
	} {
		text, err := s.Text()
		if got := strings.Join(strings.Fields(string(text)), " "); err != nil || got != want {
			t.Errorf("%v\n got %s\nwant %s", err, got, want)
		}
	}
}
