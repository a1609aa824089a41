package gateway_test

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/caddyserver/caddy/v2"
	"golang.org/x/crypto/ssh"
)

// loginsFrom returns anna's login at each door. It answers "in", "wrong" or "wait".
func (h *house) loginsFrom(t *testing.T, address string) map[string]func(secret string) string {
	dialer := &net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(address)}}
	web := &http.Client{Transport: &http.Transport{DialContext: dialer.DialContext, DisableKeepAlives: true}}
	ask := func(method, path string, login func(r *http.Request, secret string)) func(string) string {
		return func(secret string) string {
			r, err := http.NewRequest(method, "http://"+h.drive+path, nil)
			check(t, err)
			r.Header = http.Header{"Depth": {"0"}, "X-Drive": {"1"}, "X-Amz-Content-Sha256": {"UNSIGNED-PAYLOAD"}}
			login(r, secret)
			resp, err := web.Do(r)
			check(t, err)
			resp.Body.Close()
			switch {
			case resp.StatusCode == http.StatusTooManyRequests:
				return "wait"
			case resp.StatusCode == http.StatusUnauthorized, resp.StatusCode == http.StatusForbidden && path == "/team":
				return "wrong"
			}
			return "in" // the dashboard then says that she is no administrator
		}
	}
	basic := func(r *http.Request, secret string) { r.SetBasicAuth(anna, secret) }
	return map[string]func(string) string{
		"page":      ask("GET", "/?drive=list", basic),
		"WebDAV":    ask("PROPFIND", "/", basic),
		"dashboard": ask("GET", "/.dashboard/", basic),
		"terminal":  ask("GET", "/.dashboard/terminal", basic),
		"S3": ask("GET", "/team", func(r *http.Request, secret string) {
			check(t, v4.NewSigner().SignHTTP(t.Context(), aws.Credentials{AccessKeyID: anna, SecretAccessKey: secret}, r, "UNSIGNED-PAYLOAD", "s3", "us-east-1", time.Now()))
		}),
		"SFTP": func(secret string) string {
			conn, err := dialer.Dial("tcp", h.sftp)
			check(t, err)
			defer conn.Close()
			refusal := "wrong"
			_, _, _, err = ssh.NewClientConn(conn, h.sftp, &ssh.ClientConfig{
				User: anna, Auth: []ssh.AuthMethod{ssh.Password(secret)}, HostKeyCallback: ssh.InsecureIgnoreHostKey(),
				BannerCallback: func(string) error {
					refusal = "wait"
					return nil
				},
			})
			if err != nil {
				return refusal
			}
			return "in"
		},
	}
}

func TestAllDoorsShareTheirGuesses(t *testing.T) {
	h := newHouse(t, "", "")
	guesser, owner := h.loginsFrom(t, "127.0.0.2"), h.loginsFrom(t, "127.0.0.1")
	guesses := 0
	for name, login := range guesser {
		// On a slow machine a guess may be forgiven in between.
		until(t, name+" refuses the guesser", time.Minute, func() bool {
			for range 12 {
				guesses++
				guesser["WebDAV"](fmt.Sprint("guess", guesses))
			}
			return login("secret") == "wait"
		})
		if got := owner[name]("secret"); got != "in" {
			t.Errorf("%s says %q to anna", name, got)
		}
	}
}

// Many proxies append the client's address to the X-Forwarded-For that the client has sent.
func TestAGuesserCannotChooseHisAddress(t *testing.T) {
	site, usersFile := free(t), t.TempDir()+"/users"
	check(t, os.WriteFile(usersFile, []byte("anna s3:anna:secret\n"), 0o600))
	config, err := adapt(fmt.Sprintf(`{
		admin off
		log {
			output discard
		}
		default_bind 127.0.0.1
		servers {
			trusted_proxies static 127.0.0.1
			trusted_proxies_strict
		}
	}
	http://%s {
		s3 %s {
			users %s
		}
	}`, site, t.TempDir(), usersFile))
	check(t, err)
	check(t, caddy.Load(config, true))
	t.Cleanup(func() { stopCaddy(t) })
	list := func(forwarded, secret string) int {
		r, err := http.NewRequest("GET", "http://"+site, nil)
		check(t, err)
		r.Close = true
		r.Header = http.Header{"X-Forwarded-For": {forwarded}, "X-Amz-Content-Sha256": {"UNSIGNED-PAYLOAD"}}
		check(t, v4.NewSigner().SignHTTP(t.Context(), aws.Credentials{AccessKeyID: anna, SecretAccessKey: secret}, r, "UNSIGNED-PAYLOAD", "s3", "us-east-1", time.Now()))
		resp, err := http.DefaultClient.Do(r)
		check(t, err)
		resp.Body.Close()
		return resp.StatusCode
	}
	guesses := 0
	until(t, "the guesser is refused", time.Minute, func() bool {
		guesses++
		return list("192.0.2.1, 198.51.100.1", fmt.Sprint("guess", guesses)) == http.StatusTooManyRequests
	})
	if status := list("192.0.2.1", "secret"); status != http.StatusOK {
		t.Errorf("%d at the address that the guesser has named", status)
	}
}
