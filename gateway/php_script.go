package gateway

// Which script a request runs, and what that script is told. FPM would run any file that it is
// given, so the name is resolved here, by the rules that hold for static files.

import (
	"errors"
	"io"
	"io/fs"
	"net"
	"net/http"
	"os"
	"path"
	"regexp"
	"strconv"
	"strings"

	"github.com/caddyserver/caddy/v2/modules/caddyhttp"
	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/served"
	"github.com/honeyant/honeyant/gateway/php"
	"github.com/honeyant/honeyant/internal/htaccess"
	"github.com/honeyant/honeyant/internal/private"
)

const indexScript = "index.php"

// script is what a request runs.
type script struct {
	file       string // its real path; "" for a static file
	name       string // its path in the site, or that of a directory's static index
	info       string // the rest of the request's path
	needsSlash bool   // the request names its directory without one
}

// findScript follows a path to a script, a static file, or a directory's index. What leads to
// nothing goes to the nearest index.php, as applications with their own routes expect.
func findScript(view *access.View, asked string) (script, error) {
	name, slash := served.Local(asked), ""
	if strings.HasSuffix(asked, "/") && name != "." {
		slash = "/"
	}
	for end := 1; end <= len(name); end++ {
		if (end == len(name) || name[end] == '/') && strings.HasSuffix(name[:end], ".php") {
			s, kind, err := lookAt(view, name[:end])
			switch {
			case err != nil:
				return script{}, err
			case kind == missing, kind == regular && !strings.HasSuffix(s.file, ".php"):
				return script{}, caddyhttp.Error(http.StatusNotFound, fs.ErrNotExist)
			case kind == regular:
				s.info = name[end:] + slash
				return s, nil
			}
		}
	}
	_, kind, err := lookAt(view, name)
	if err != nil || kind == regular {
		return script{}, err
	}
	if kind == directory {
		s, err := indexOf(view, name)
		if err != nil || s.file != "" {
			s.needsSlash = slash == "" && name != "."
			return s, err
		}
		if page, kind, err := lookAt(view, path.Join(name, "index.html")); err != nil || kind == regular {
			return script{name: page.name}, err
		}
	}
	s, err := nearestIndex(view, name)
	if s.file == "" && kind == directory {
		s.name = path.Join("/", name, "index.txt") // the file server's second index
	}
	return s, err
}

// nearestIndex returns the last index.php on a path. One without code only keeps a directory from
// being listed. What lies below it belongs to the application above, as a theme of WordPress does.
func nearestIndex(view *access.View, name string) (script, error) {
	nearest, err := indexOf(view, ".")
	for end := 1; end < len(name) && err == nil; end++ {
		if name[end] != '/' {
			continue
		}
		info, missing := view.Stat(name[:end])
		if missing != nil || !info.IsDir() {
			break
		}
		s, refused := indexOf(view, name[:end])
		if s.file != "" && isPlaceholder(view, s) {
			break
		}
		if s.file != "" {
			nearest = s
		}
		if h, ok := errors.AsType[caddyhttp.HandlerError](refused); ok && h.StatusCode != http.StatusNotFound {
			err = refused
		}
	}
	return nearest, err
}

// noCode matches a script that has only comments, or only redirects and ends.
var noCode = regexp.MustCompile(`^(\s|\x{FEFF}|<\?php|\?>|(//|#).*|/\*([^*]|\*+[^*/])*\*+/|header\([^;]*\);|(exit|die)(\(\))?;)*$`)

func isPlaceholder(view *access.View, s script) bool {
	f, err := view.OpenFile(s.name[1:], os.O_RDONLY|unix.O_NONBLOCK, 0)
	if err != nil {
		return false
	}
	defer f.Close()
	var text [2048]byte
	n, err := f.ReadAt(text[:], 0)
	return err == io.EOF && noCode.Match(text[:n])
}

// allowed returns what a request gets by .htaccess: what it has found, an application in place of
// that, or a refusal. Both the path and what it leads to are judged.
func allowed(r *http.Request, view *access.View, s script) (script, error) {
	asked := sitePath(r)
	check := func(path string) error {
		return htaccess.Check(view.Name(), htaccess.Request{Path: path, Method: r.Method, Client: clientOf(r)})
	}
	err := check(asked)
	if err == nil && s.name != "" && s.name+s.info != asked {
		err = check(s.name)
	}
	if denial, ok := errors.AsType[*htaccess.Denial](err); ok && denial.Application != "" {
		index, failed := indexOf(view, served.Local(denial.Application))
		if failed != nil {
			return script{}, failed
		}
		if index.file != "" {
			s, err = index, check(index.name)
		}
	}
	if denial, ok := errors.AsType[*htaccess.Denial](err); ok {
		return script{}, caddyhttp.Error(denial.Status, err)
	}
	if err != nil {
		return script{}, caddyhttp.Error(http.StatusServiceUnavailable, err)
	}
	return s, nil
}

// indexOf returns a directory's script, or the zero script.
func indexOf(view *access.View, dir string) (script, error) {
	s, kind, err := lookAt(view, path.Join(dir, indexScript))
	if kind != regular || !strings.HasSuffix(s.file, ".php") {
		return script{}, err
	}
	return s, nil
}

type fileKind int

const (
	missing fileKind = iota
	regular
	directory
)

// lookAt refuses names that begin with a dot: .user.ini, .htaccess and .env are for the server.
func lookAt(view *access.View, name string) (script, fileKind, error) {
	f, err := view.OpenFile(name, unix.O_PATH, 0)
	var info fs.FileInfo
	if err == nil {
		defer f.Close()
		info, err = f.Stat()
	}
	switch {
	case errors.Is(err, access.ErrLeadsOut):
		return script{}, missing, caddyhttp.Error(http.StatusNotFound, access.ErrLeadsOut)
	case served.Missing(err), errors.Is(err, unix.ELOOP), errors.Is(err, unix.ENAMETOOLONG):
		return script{}, missing, nil
	case errors.Is(err, fs.ErrPermission):
		return script{}, missing, caddyhttp.Error(http.StatusForbidden, err)
	case err != nil:
		return script{}, missing, caddyhttp.Error(http.StatusServiceUnavailable, err)
	case private.HasDot(name), !info.IsDir() && !info.Mode().IsRegular():
		return script{}, missing, caddyhttp.Error(http.StatusNotFound, fs.ErrNotExist)
	case info.IsDir():
		return script{}, directory, nil
	}
	return script{file: f.Name(), name: "/" + name}, regular, nil
}

// cgiParams returns the variables of RFC 3875, and those that PHP's applications expect besides.
func cgiParams(r *http.Request, root string, s script, length int64) (map[string]string, error) {
	scheme, usualPort := "http", "80"
	if r.TLS != nil {
		scheme, usualPort = "https", "443"
	}
	host, port, err := net.SplitHostPort(r.Host)
	if err != nil {
		host, port = r.Host, usualPort
	}
	asked := r.URL
	if original, ok := r.Context().Value(caddyhttp.OriginalRequestCtxKey).(http.Request); ok {
		asked = original.URL
	}
	client, _ := caddyhttp.GetVar(r.Context(), caddyhttp.ClientIPVarKey).(string)
	_, clientPort, _ := net.SplitHostPort(r.RemoteAddr)
	params := headerParams(r)
	for name, value := range map[string]string{
		"GATEWAY_INTERFACE": "CGI/1.1", "SERVER_SOFTWARE": "Caddy", "SERVER_PROTOCOL": r.Proto, "SERVER_NAME": host, "SERVER_PORT": port,
		"REQUEST_METHOD": r.Method, "REQUEST_SCHEME": scheme, "REQUEST_URI": asked.RequestURI(), "QUERY_STRING": r.URL.RawQuery,
		"DOCUMENT_ROOT": root, "SCRIPT_FILENAME": s.file, "SCRIPT_NAME": s.name,
		"REMOTE_ADDR": client, "REMOTE_PORT": clientPort, "HTTP_HOST": r.Host,
		"CONTENT_TYPE": r.Header.Get("Content-Type"), "CONTENT_LENGTH": strconv.FormatInt(length, 10),
	} {
		params[name] = value
	}
	if local, ok := r.Context().Value(http.LocalAddrContextKey).(net.Addr); ok {
		params["SERVER_ADDR"], _, _ = net.SplitHostPort(local.String())
	}
	if s.info != "" {
		params["PATH_INFO"] = s.info
	}
	if user := userOf(r); user != "" {
		params["REMOTE_USER"] = user
	}
	if r.TLS != nil || params["HTTP_X_FORWARDED_PROTO"] == "https" {
		params["HTTPS"] = "on"
	}
	for name, value := range params {
		if !php.Fits(name, value) {
			return nil, caddyhttp.Error(http.StatusRequestHeaderFieldsTooLarge, errors.New("a header or the address is too long for PHP"))
		}
	}
	return params, nil
}

// headerParams leaves out what a visitor could use to pose as a proxy, or to choose PHP's proxy.
func headerParams(r *http.Request) map[string]string {
	trusted, _ := caddyhttp.GetVar(r.Context(), caddyhttp.TrustedProxyVarKey).(bool)
	params := map[string]string{}
	for name, values := range r.Header {
		ofProxy := name == "Forwarded" || strings.HasPrefix(name, "X-Forwarded-")
		if name == "Proxy" || strings.ContainsAny(name, "_.") || ofProxy && !trusted {
			continue // in PHP, _ and . look like -
		}
		separator := ", "
		if name == "Cookie" {
			separator = "; "
		}
		params["HTTP_"+strings.ToUpper(strings.ReplaceAll(name, "-", "_"))] = strings.Join(values, separator)
	}
	return params
}
