//go:build linux && !desk

package main

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cmd/command"
	"github.com/honeyant/honeyant/internal/ui/dashboard"
	"github.com/honeyant/honeyant/internal/ui/webpage"
)

func newDashboard(o *options) *cobra.Command {
	var listen string
	var open bool
	c := &cobra.Command{
		Use: "dashboard", Short: "Open a status page in a browser", Args: cobra.NoArgs,
		Long: "Serves a live, read-only page with status, alerts, jobs and snapshots until you press " +
			"Ctrl-C. The page needs the token in the printed address and listens on this machine only. " +
			"Use ssh -L to reach it from elsewhere.",
		Example: "  honeyant dashboard\n  honeyant dashboard --open\n  ssh -t -L 7270:127.0.0.1:7270 root@203.0.113.5 honeyant dashboard    # from your own machine; then open the printed address there",
		RunE: func(cmd *cobra.Command, _ []string) error {
			ln, err := listenHere(listen)
			if err != nil {
				return err
			}
			defer ln.Close()
			if err := o.client().Ping(cmd.Context()); err != nil {
				return err
			}
			d := &dashboardServer{ask: o.client().Call, token: rand.Text(), place: rand.Text()}
			url := fmt.Sprintf("http://%s/?token=%s", ln.Addr(), d.token)
			if o.json {
				err = command.PrintJSON(os.Stdout, map[string]string{"url": url})
			} else {
				_, port, _ := net.SplitHostPort(ln.Addr().String())
				fmt.Printf("Open %s\nFrom another machine, first run: ssh -L %s:%s %s\nPress Ctrl-C to stop.\n", url, port, ln.Addr(), thisHost())
			}
			if err != nil {
				return err
			}
			if open {
				file, err := openBrowser(url)
				defer os.Remove(file)
				if err != nil {
					return err
				}
			}
			return d.serve(cmd.Context(), ln)
		},
	}
	c.Flags().StringVar(&listen, "listen", "127.0.0.1:7270", "loopback address and port (port 0: any free port)")
	c.Flags().BoolVar(&open, "open", false, "open the page in this machine's browser")
	return c
}

// listenHere listens where only this machine can connect.
func listenHere(address string) (net.Listener, error) {
	at, err := net.ResolveTCPAddr("tcp", address)
	if err != nil {
		return nil, command.Usagef("--listen: %v", err)
	}
	if !at.IP.IsLoopback() {
		return nil, command.Usagef("--listen %s: the dashboard listens on loopback only; use 127.0.0.1:%d, and from elsewhere ssh -L %[2]d:127.0.0.1:%[2]d %s", address, at.Port, thisHost())
	}
	ln, err := net.ListenTCP("tcp", at)
	if err != nil {
		return nil, fmt.Errorf("%w; --listen 127.0.0.1:0 takes a port that is free", err)
	}
	return ln, nil
}

// thisHost returns how this machine was reached by ssh, or else its name.
func thisHost() string {
	if ssh := strings.Fields(os.Getenv("SSH_CONNECTION")); len(ssh) == 4 { // client, its port, server, its port
		return ssh[2]
	}
	name, _ := os.Hostname()
	return name
}

// dashboardServer serves the page, and to the page what the daemon says.
type dashboardServer struct {
	ask   func(ctx context.Context, method string, params, result any) error
	token string // opens the door: in the first address, then in a cookie
	// place is the directory of the page. Browsers send cookies to all ports of a host, where other
	// users may listen, but only below the cookie's path, and this one nobody else knows.
	place string
}

// serve serves until ctx ends, and then waits for requests that still run, a second at most.
func (d *dashboardServer) serve(ctx context.Context, ln net.Listener) error {
	s := &http.Server{Handler: d.handler(), ReadTimeout: dashboard.Deadline, WriteTimeout: 2 * dashboard.Deadline, IdleTimeout: time.Minute,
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

func (d *dashboardServer) handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, r *http.Request) {
		if !d.knows(r.FormValue("token")) {
			http.Error(w, "Open the whole address that honeyant dashboard prints.", http.StatusForbidden)
			return
		}
		http.SetCookie(w, &http.Cookie{Name: "honeyant", Value: d.token, Path: "/" + d.place + "/", HttpOnly: true, SameSite: http.SameSiteStrictMode})
		http.Redirect(w, r, "/"+d.place+"/", http.StatusSeeOther)
	})
	// The page itself tells nothing. A browser that comes from a link elsewhere does not show the
	// cookie yet.
	mux.HandleFunc("GET /"+d.place+"/{$}", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/html; charset=utf-8")
		fmt.Fprint(w, dashboard.Page)
	})
	mux.HandleFunc("GET /"+d.place+"/{method}", d.answer)
	policy := fmt.Sprintf("default-src 'none'; connect-src 'self'; img-src data:; style-src %s; script-src %s; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
		webpage.Hashes(dashboard.Page, "style"), webpage.Hashes(dashboard.Page, "script"))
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

func (d *dashboardServer) knows(token string) bool {
	return subtle.ConstantTimeCompare([]byte(token), []byte(d.token)) == 1
}

// answer passes on what the daemon says, as --json prints it, or {"error": "..."}.
func (d *dashboardServer) answer(w http.ResponseWriter, r *http.Request) {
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
	if !dashboard.Shows(method) {
		fail(http.StatusNotFound, errors.New("page not found"))
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), dashboard.Deadline)
	defer cancel()
	var said json.RawMessage
	if err := d.ask(ctx, method, nil, &said); err != nil {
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
