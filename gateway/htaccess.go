// This file honours the denials of .htaccess files in a static site. Each file is judged by the
// name under which it is opened, which covers index files and precompressed copies.

package gateway

import (
	"errors"
	"io/fs"
	"net/http"
	"path"
	"strings"

	"github.com/caddyserver/caddy/v2/modules/caddyhttp"

	"github.com/honeyant/honeyant/internal/htaccess"
)

// judgedKey marks a request that the directive `php` has judged already.
type judgedKey struct{}

// denials judges the paths of one request to a file server.
type denials struct {
	top     string
	request *http.Request
	passed  string // the last path that was allowed
	refusal error  // the last one, for the visitor
}

// sitePath returns the path of a request as .htaccess sees it.
func sitePath(r *http.Request) string {
	asked := path.Clean("/" + r.URL.Path)
	if strings.HasSuffix(r.URL.Path, "/") && asked != "/" {
		asked += "/"
	}
	return asked
}

// denies takes a path that begins with a slash.
func (d *denials) denies(name string) bool {
	if name == d.passed || strings.Contains(name, "\x00") { // no file has such a name
		return false
	}
	err := htaccess.Check(d.top, htaccess.Request{Path: name, Method: d.request.Method, Client: clientOf(d.request)})
	denial, denied := errors.AsType[*htaccess.Denial](err)
	switch {
	case err == nil:
		d.passed = name
	case denied:
		d.refusal = caddyhttp.Error(denial.Status, err)
	case errors.Is(err, fs.ErrPermission):
		d.refusal = caddyhttp.Error(http.StatusForbidden, err)
	default:
		d.refusal = caddyhttp.Error(http.StatusServiceUnavailable, err)
	}
	return err != nil
}
