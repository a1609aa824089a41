// This file serves `honeyant dashboard`. Other users and any web page can reach its port, so every
// answer from the daemon needs the token.

package webui

import (
	"context"
	"crypto/subtle"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"os/user"
	"strconv"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
)

// Server serves the page, and to the page what the daemon says.
type Server struct {
	Ask   func(ctx context.Context, method string, params, result any) error
	Token string // opens the door: in the first address, then in a cookie
	// Place is the directory of the page. Browsers send cookies to all ports of a host, where other
	// users may listen, but only below the cookie's path, and this one nobody else knows.
	Place string
}

// Serve serves until ctx ends, and then waits for requests that still run, a second at most.
func (d *Server) Serve(ctx context.Context, ln net.Listener) error {
	s := &http.Server{Handler: d.Handler(), ReadTimeout: Deadline, WriteTimeout: 2 * Deadline, IdleTimeout: time.Minute,
		BaseContext: func(net.Listener) context.Context { return ctx }}
	done := make(chan error, 1)
	go func() { done <- s.Serve(ln) }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
	}
	last, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	if s.Shutdown(last) != nil {
		s.Close()
	}
	<-done
	return nil
}

// Handler answers only requests that name this machine.
func (d *Server) Handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, r *http.Request) {
		if !d.knows(r.FormValue("token")) {
			http.Error(w, "Open the whole address that honeyant dashboard prints.", http.StatusForbidden)
			return
		}
		http.SetCookie(w, &http.Cookie{Name: "honeyant", Value: d.Token, Path: "/" + d.Place + "/", HttpOnly: true, SameSite: http.SameSiteStrictMode})
		http.Redirect(w, r, "/"+d.Place+"/", http.StatusSeeOther)
	})
	// The page itself tells nothing. A browser that comes from a link elsewhere does not show the
	// cookie yet.
	mux.HandleFunc("GET /"+d.Place+"/{$}", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/html; charset=utf-8")
		fmt.Fprint(w, Page())
	})
	mux.HandleFunc("GET /"+d.Place+"/{method}", d.answer)
	policy := fmt.Sprintf("default-src 'none'; connect-src 'self'; img-src data:; style-src %s; script-src %s; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
		Hashes(Page(), "style"), Hashes(Page(), "script"))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Content-Security-Policy", policy)
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Referrer-Policy", "no-referrer")
		h.Set("Cache-Control", "no-store")
		if !local(r.Host) { // somebody's name that was made to point here
			http.Error(w, "This page is at 127.0.0.1 or localhost only.", http.StatusForbidden)
			return
		}
		mux.ServeHTTP(w, r)
	})
}

func (d *Server) knows(token string) bool {
	return subtle.ConstantTimeCompare([]byte(token), []byte(d.Token)) == 1
}

// answer passes on what the daemon says, as --json prints it, or {"error": "..."}.
func (d *Server) answer(w http.ResponseWriter, r *http.Request) {
	reply := func(code int, v any) {
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(code)
		json.NewEncoder(w).Encode(v)
	}
	fail := func(code int, err error) { reply(code, map[string]string{"error": honeyant.Plain(err)}) }
	method := r.PathValue("method")
	if c, err := r.Cookie("honeyant"); err != nil || !d.knows(c.Value) {
		fail(http.StatusForbidden, errors.New("open the address that honeyant dashboard prints"))
		return
	}
	if !Shows(method) {
		fail(http.StatusNotFound, errors.New("page not found"))
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), Deadline)
	defer cancel()
	var said json.RawMessage
	if err := d.Ask(ctx, method, nil, &said); err != nil {
		fail(http.StatusServiceUnavailable, err)
		return
	}
	reply(http.StatusOK, said)
}

// local reports whether a Host header names this machine's own address.
func local(host string) bool {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	return host == "localhost" || net.ParseIP(strings.Trim(host, "[]")).IsLoopback()
}

// OpenBrowser opens an address that nobody else may learn in the person's browser; after sudo in
// that of who said sudo. Everybody on a machine can see the arguments of programs, so the browser
// gets a file that only this person can read, and that leads there. It lies in the home directory,
// where browsers in a sandbox find it, and is the caller's to remove.
func OpenBrowser(url string) (file string, err error) {
	who, err := user.Current()
	words := []string{"xdg-open"}
	if name := os.Getenv("SUDO_USER"); name != "" {
		who, err = user.Lookup(name)
		words = []string{"sudo", "-Hu", name, "xdg-open"}
	}
	if err != nil {
		return "", err
	}
	f, err := os.CreateTemp(who.HomeDir, "honeyant-dashboard-*.html") // of mode 0600
	if err != nil {
		return "", err
	}
	uid, _ := strconv.Atoi(who.Uid)
	gid, _ := strconv.Atoi(who.Gid)
	_, err = fmt.Fprintf(f, `<meta http-equiv="refresh" content="0; url=%s">`, url)
	if err = errors.Join(err, f.Chown(uid, gid), f.Close()); err != nil {
		return f.Name(), err
	}
	c := exec.Command(words[0], append(words[1:], f.Name())...)
	c.Stderr = os.Stderr
	if err := c.Start(); err != nil { // it may run for as long as the browser does
		return f.Name(), fmt.Errorf("%w; open the address by hand, or install xdg-utils", err)
	}
	return f.Name(), nil
}
