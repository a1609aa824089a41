package selftest

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/crypto/bcrypt"
)

// Routes are path segments under Prefix, like ports, for which a proxy needs a special
// configuration. The faults of a route that the proxy lacks are skipped.
const (
	routeApp    = "app"    // the plain port, with the prefix removed and mapped back
	routeLoose  = "loose"  // the plain port, tolerating malformed headers
	routeOld    = "old"    // the TLS port under oldName
	routeFinish = "finish" // the plain port, reading responses to their end
	routeCanary = "canary" // the plain port; requests to the canary carry canaryHeader
	routeFiles  = "files"  // the site's directory, with precompressed files
	routeDrive  = "drive"  // the same over WebDAV, with logins and compression
)

const (
	oldName      = "old.invalid" // a server name for which the origin speaks only TLS 1.0
	canaryHeader = "X-Selftest-Canary"
)

// site is a temporary directory for the proxy to serve, and the logins of its drive.
type site struct{ dir, password string }

// The users of the drive: one who behaves, and two who do not.
const user, hoarder, guesser = "user", "hoarder", "guesser"

func (s *site) root() string  { return filepath.Join(s.dir, "files") }
func (s *site) users() string { return filepath.Join(s.dir, "users") }

func (s *site) create() (err error) {
	s.password = rand.Text()
	hash, err := bcrypt.GenerateFromPassword([]byte(s.password), bcrypt.MinCost)
	if err != nil {
		return err
	}
	if s.dir, err = os.MkdirTemp("", "honeyant-selftest-"); err != nil {
		return err
	}
	lines := fmt.Appendf(nil, "%[2]s:%[1]s\n%[3]s:%[1]s\n%[4]s:%[1]s\n", hash, user, hoarder, guesser)
	return errors.Join(os.WriteFile(s.users(), lines, 0o600), s.write("reach/reach", plainBody))
}

func (s *site) write(name, content string) error {
	path := filepath.Join(s.root(), name)
	return errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(content), 0o600))
}

func basic(name, password string) string {
	return "Basic " + base64.StdEncoding.EncodeToString([]byte(name+":"+password))
}

// routed reports whether the proxy has the route of this fault. Without one, Caddy answers 200 and
// nothing, HAProxy 503, and others 404.
func (t *faultRun) routed(ctx context.Context) bool {
	a := t.do(ctx, http.MethodGet, t.url(t.port, "reach", "reach"), "")
	return a.status != http.StatusNotFound && a.status != http.StatusServiceUnavailable && (a.status != http.StatusOK || a.body == plainBody)
}

// here returns the address of this fault, with more appended to its path.
func (t *faultRun) here(more string) string { return t.url(t.port, t.Name, t.token+more) }

// do makes a request over the trial's kept connection. header holds names and values in turn.
func (t *faultRun) do(ctx context.Context, method, address, body string, header ...string) answer {
	if t.port == routeDrive {
		header = append([]string{"Authorization", basic(user, t.origin.site.password)}, header...)
	}
	a := t.send(ctx, t.kept, method, address, strings.NewReader(body), header...)
	t.row.Client = ""
	return t.saw(a)
}

// expect marks the fault as wrong unless got is want.
func expect[T comparable](t *faultRun, what string, got, want T) {
	if got != want {
		t.wrong("%s: %v, want %v", what, got, want)
	}
}

// routes fills in the addresses and directories of a configuration's routes.
func routes(o ConfigOptions, text string) string {
	return strings.NewReplacer("PREFIX", Prefix, "PLAIN", o.Origin.Address(portPlain), "SECURE", o.Origin.Address(portTLS),
		"OLDNAME", oldName, "CANARY", canaryHeader, "ROOT", o.Origin.site.root(), "USERS", o.Origin.site.users()).Replace(text)
}

const caddyFiles = `	handle_path PREFIX/files/* {
		root * ROOT
		publish .
		file_server {
			precompressed gzip
		}
	}
`

const honeyantRoutes = caddyFiles + `	mount PREFIX/app/* http://PLAIN/*
	reverse_proxy PREFIX/loose/* PLAIN {
		transport honeyant {
			quirks {
				loose_headers
			}
		}
	}
	reverse_proxy PREFIX/old/* https://SECURE {
		transport honeyant {
			tls_server_name OLDNAME
			tls_insecure_skip_verify
			quirks {
				old_tls
			}
		}
	}
	handle PREFIX/finish/* {
		finish
		reverse_proxy PLAIN
	}
	handle PREFIX/canary/* {
		canary 100% {
			reverse_proxy PLAIN {
				header_up CANARY yes
			}
		}
		reverse_proxy PLAIN
	}
	handle_path PREFIX/drive/* {
		encode gzip
		dav ROOT {
			users USERS
		}
	}
`

const caddyRoutes = caddyFiles + `	redir PREFIX/app PREFIX/app/ 301
	handle_path PREFIX/app/* {
		reverse_proxy PLAIN {
			header_down Location ^(?:https?://[^/]+)?(?:PREFIX/app)?/ PREFIX/app/
			header_down Set-Cookie Path=(?:PREFIX/app)?/ Path=PREFIX/app/
		}
	}
	reverse_proxy PREFIX/loose/* PLAIN
	reverse_proxy PREFIX/old/* https://SECURE {
		transport http {
			tls_server_name OLDNAME
			tls_insecure_skip_verify
		}
	}
`

const nginxRoutes = `    client_max_body_size 0;
    location PREFIX/app/ {
      proxy_pass http://plain/;
      proxy_redirect ~^(?:https?://[^/]+)?(?:PREFIX/app)?/(.*) PREFIX/app/$1;
      proxy_cookie_path ~^(?:PREFIX/app)?/(.*) PREFIX/app/$1;
    }
    location PREFIX/loose/ { proxy_pass http://plain; }
    location PREFIX/old/ {
      proxy_pass https://SECURE; proxy_ssl_verify off; proxy_ssl_server_name on; proxy_ssl_name OLDNAME;
      proxy_ssl_protocols TLSv1; proxy_ssl_ciphers DEFAULT:@SECLEVEL=0;
    }
    location PREFIX/finish/ { proxy_pass http://plain; proxy_ignore_client_abort on; proxy_store ROOT/stored; }
    location PREFIX/files/ { alias ROOT/; gzip_static on; }
`

const haproxyFront = `  redirect location PREFIX/app/ code 301 if { path PREFIX/app }
  use_backend app if { path_beg PREFIX/app/ }
  use_backend loose if { path_beg PREFIX/loose/ }
  use_backend old if { path_beg PREFIX/old/ }
`

const haproxyRoutes = `backend app
  http-request replace-path PREFIX/app(.*) \1
  http-response replace-header Location ^(?:https?://[^/]+)?(?:PREFIX/app)?/(.*) PREFIX/app/\1
  http-response replace-header Set-Cookie (.*)Path=(?:PREFIX/app)?/(.*) \1Path=PREFIX/app/\2
  server s PLAIN
backend loose
  option accept-invalid-http-response
  server s PLAIN
backend old
  server s SECURE ssl verify none sni str(OLDNAME) ssl-min-ver TLSv1.0 ciphers DEFAULT:@SECLEVEL=0
`
