// Package terminal gives administrators a shell in the browser. The caller checks the login and
// that the connection is HTTPS. A session takes a ticket from a POST and a WebSocket, both from
// the page's own origin: browsers add the login to requests from other sites too.
package terminal

import (
	"cmp"
	"context"
	"crypto/rand"
	_ "embed"
	"errors"
	"log/slog"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/coder/websocket"

	"github.com/honeyant/honeyant/drive/users"
	"github.com/honeyant/honeyant/internal/webui"
)

const (
	// DefaultIdle is how long a session lasts without input.
	DefaultIdle = 30 * time.Minute

	ticketLife  = 10 * time.Second
	maxTickets  = 64
	maxSessions = 16

	maxUserSessions = maxSessions / 2
)

var (
	//go:embed page.html
	pageHTML string
	//go:embed page.js
	pageJS string
	//go:embed xterm/xterm.min.js
	xtermJS string
	//go:embed xterm/xterm.css
	xtermCSS string
)

var page = sync.OnceValue(func() http.Handler {
	return webui.Handler(strings.NewReplacer("/*xterm.css*/", xtermCSS, "/*xterm.js*/", xtermJS, "/*page.js*/", pageJS).Replace(pageHTML))
})

// Options configure a Server.
type Options struct {
	Account string        // the system user whose shell runs
	Admins  []string      // the gateway's users who may use it
	Users   *users.File   // a session ends when its user's password changes here
	Idle    time.Duration // 0 is DefaultIdle
	Log     *slog.Logger
}

// Server runs terminals. Made by New; safe for concurrent use.
type Server struct {
	options  Options
	account  *account
	sessions chan struct{}
	closing  context.Context
	close    context.CancelFunc

	mu      sync.Mutex
	tickets map[string]ticket
	open    map[string]int // sessions by user
}

type ticket struct {
	user string
	end  time.Time
}

// New returns a server, or says why the account cannot be used.
func New(o Options) (*Server, error) {
	if len(o.Admins) == 0 || slices.Contains(o.Admins, "") {
		return nil, errors.New("name the users who may open the terminal")
	}
	if o.Idle < 0 {
		return nil, errors.New("the terminal's idle time cannot be negative")
	}
	account, err := lookUp(o.Account)
	if err != nil {
		return nil, err
	}
	o.Idle = cmp.Or(o.Idle, DefaultIdle)
	s := &Server{options: o, account: account, sessions: make(chan struct{}, maxSessions), tickets: map[string]ticket{}, open: map[string]int{}}
	s.closing, s.close = context.WithCancel(context.Background())
	return s, nil
}

// Shutdown ends all sessions, and gives them a moment to log it.
func (s *Server) Shutdown() {
	s.close()
	deadline := time.After(2 * hangupDeadline)
	for range maxSessions {
		select {
		case s.sessions <- struct{}{}:
		case <-deadline:
			return
		}
	}
}

// Admits reports whether user may open a terminal. A nil server admits nobody.
func (s *Server) Admits(user string) bool { return s != nil && slices.Contains(s.options.Admins, user) }

// Serve answers with the page, a ticket or a session. All three have the same address.
func (s *Server) Serve(w http.ResponseWriter, r *http.Request, user string) {
	switch {
	case !s.Admits(user):
		http.Error(w, "The terminal is off, or not for this user; see: honeyant gateway help terminal", http.StatusForbidden)
	case r.Method == http.MethodGet && r.Header.Get("Upgrade") == "":
		page().ServeHTTP(w, r)
	case !strings.EqualFold(r.Header.Get("Origin"), "https://"+r.Host):
		http.Error(w, "The terminal opens only from its own page.", http.StatusForbidden)
	case r.Method == http.MethodPost:
		s.issue(w, user)
	case !s.redeem(r.URL.Query().Get("ticket"), user):
		http.Error(w, "The ticket is used or has expired.", http.StatusForbidden)
	default:
		s.connect(w, r, user)
	}
}

func (s *Server) issue(w http.ResponseWriter, user string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.tickets, func(_ string, t ticket) bool { return time.Now().After(t.end) })
	if len(s.tickets) >= maxTickets {
		http.Error(w, "Too many attempts; wait ten seconds.", http.StatusTooManyRequests)
		return
	}
	id := rand.Text()
	s.tickets[id] = ticket{user, time.Now().Add(ticketLife)}
	webui.JSON(w, http.StatusOK, map[string]string{"ticket": id})
}

func (s *Server) redeem(id, user string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	t := s.tickets[id]
	delete(s.tickets, id)
	return t.user == user && time.Now().Before(t.end)
}

// take counts a session if there is room for it.
func (s *Server) take(user string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.open[user] == maxUserSessions {
		return false
	}
	select {
	case s.sessions <- struct{}{}:
		s.open[user]++
		return true
	default:
		return false
	}
}

func (s *Server) leave(user string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.open[user]--
	<-s.sessions
}

func (s *Server) connect(w http.ResponseWriter, r *http.Request, user string) {
	valid := s.options.Users.Unchanged(user)
	conn, err := websocket.Accept(w, r, nil)
	if err != nil {
		return // Accept has answered
	}
	defer conn.CloseNow()
	if !s.take(user) {
		conn.Close(websocket.StatusTryAgainLater, "Too many terminals are open; close one.")
		return
	}
	defer s.leave(user)
	log := s.options.Log.With("user", user, "account", s.options.Account, "client", r.RemoteAddr)
	shell, err := s.account.start()
	if err != nil {
		log.Error("cannot start the terminal's shell", "error", err.Error())
		conn.Close(websocket.StatusInternalError, "Cannot start the shell; see the log, and: honeyant gateway help terminal")
		return
	}
	log = log.With("pid", shell.cmd.Process.Pid)
	log.Info("terminal opened")
	began, session := time.Now(), newSession(conn, shell)
	defer context.AfterFunc(s.closing, func() { session.end(endStopped) })()
	defer context.AfterFunc(r.Context(), func() { session.end(endConnection) })()
	why := session.run(s.options.Idle, valid)
	shell.hangUp()
	log.Info("terminal closed", "reason", why, "seconds", time.Since(began).Seconds(), "in_bytes", session.received.Load(), "out_bytes", session.sent.Load())
	conn.Close(websocket.StatusNormalClosure, why)
}
