package gateway_test

import (
	"errors"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/caddyserver/caddy/v2"

	"github.com/honeyant/honeyant/drive/users"
)

// anna is the only user of S3. Each configuration has one more door to the bucket "open".
func TestOnlyPublicReadIsRefusedWhereAnotherDoorLetsOthersWrite(t *testing.T) {
	dir := t.TempDir()
	check(t, errors.Join(os.MkdirAll(dir+"/top/open", 0o755), os.Mkdir(dir+"/top/closed", 0o755), os.Symlink("top/open", dir+"/link")))
	check(t, errors.Join(os.WriteFile(dir+"/users", []byte("anna s3:anna:secret\n"), 0o600), users.Set(dir+"/others", "otto", "secret")))
	const hash = "$2a$04$aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
	for _, c := range []struct {
		global, site string
		refused      bool
	}{
		{"", "root * DIR/top/open\nfile_server", false},
		{"", "dav DIR/link {\nusers DIR/users\nanonymous write\n}", true},
		{"", "dav DIR/top/open {\nusers DIR/users\nanonymous read\n}", false},
		{"", "dav DIR/top/open {\nusers DIR/others\n}", true},
		{"", "basic_auth {\notto " + hash + "\n}\ndav DIR/top/open {\nusers DIR/users\n}", true},
		{"sftp DIR/top/open {\nlisten " + free(t) + "\nusers DIR/others\n}", "respond 200", true},
		{"", "basic_auth {\nanna " + hash + "\n}\ndav DIR/top {\nusers DIR/users\n}", false},
	} {
		address := free(t)
		config, err := adapt(strings.NewReplacer("DIR", dir, "ADDRESS", address).Replace(
			"{\nadmin off\nlog {\noutput discard\n}\ndefault_bind 127.0.0.1\nstorage file_system DIR/storage\n" + c.global +
				"\n}\nhttp://ADDRESS {\ns3 DIR/top {\nusers DIR/users\n}\n}\nhttp://" + free(t) + " {\n" + c.site + "\n}"))
		check(t, err)
		check(t, caddy.Load(config, true))
		for request, refused := range map[string]bool{"open?acl public-read": c.refused, "closed?acl public-read": false, "open/a private": false} {
			target, acl, _ := strings.Cut(request, " ")
			r, err := http.NewRequest(http.MethodPut, "http://"+address+"/"+target, nil)
			check(t, err)
			r.Close, r.Header = true, http.Header{"X-Amz-Acl": {acl}, "X-Amz-Content-Sha256": {"UNSIGNED-PAYLOAD"}}
			check(t, v4.NewSigner().SignHTTP(t.Context(), aws.Credentials{AccessKeyID: "anna", SecretAccessKey: "secret"}, r, "UNSIGNED-PAYLOAD", "s3", "us-east-1", time.Now()))
			resp, err := http.DefaultClient.Do(r)
			check(t, err)
			if resp.Body.Close(); resp.StatusCode != map[bool]int{true: http.StatusNotImplemented, false: http.StatusOK}[refused] {
				t.Errorf("%q %q: %s for %s", c.global, c.site, resp.Status, request)
			}
		}
		stopCaddy(t)
	}
}
