//go:build linux && !desk

// This file relays local callers' requests to other machines, and answers theirs. Only the daemon's
// own user can call it, and clients cannot. A request ends when its caller vanishes, or the machine
// stops allowing services.

package remote

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strconv"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/internal/human"
	"github.com/honeyant/honeyant/internal/parse"
	"github.com/honeyant/honeyant/internal/rpc"
)

const (
	// mostRequests bounds those that a machine answers at once. Each may hold a window.
	mostRequests = 32
	// dialDeadline bounds the way to another machine, also through a relay.
	dialDeadline = 10 * time.Second
)

// Server is a daemon's part. Set its fields, and then call Run.
type Server struct {
	Host
	Network rpc.Network
	Resolve rpc.Resolver
	Log     *slog.Logger

	mu      sync.Mutex
	ctx     context.Context // of Run; nil before and after it
	running int
	work    sync.WaitGroup

	sessions sessions
}

// Run answers other members until ctx ends, and then ends all commands. At rest it does nothing.
func (s *Server) Run(ctx context.Context) {
	l := s.Network.Listen(rpc.ProtoRemote)
	s.mu.Lock()
	s.ctx = ctx
	s.mu.Unlock()
	defer s.stop()
	context.AfterFunc(ctx, func() { l.Close() })
	for {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		s.accept(conn, conn.Peer())
	}
}

// stop gives up on a process that waits for this daemon's mount.
func (s *Server) stop() {
	s.mu.Lock()
	s.ctx = nil
	s.mu.Unlock()
	ended := make(chan struct{})
	go func() {
		s.work.Wait()
		close(ended)
	}()
	select {
	case <-ended:
	case <-time.After(killDeadline + time.Second):
	}
}

func (s *Server) accept(conn io.ReadWriteCloser, caller honeyant.NodeID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ctx == nil {
		conn.Close()
		return
	}
	l := newLink(s.ctx, conn)
	s.work.Go(func() { s.serve(l, caller) })
}

// count returns how many requests are being answered.
func (s *Server) count(change int) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.running += change
	return s.running
}

// serve leaves it to the caller to hang up, so that no reset overtakes the last frames.
func (s *Server) serve(l *link, caller honeyant.NodeID) {
	defer l.close()
	code, err := s.answer(l, caller)
	result := outcome{Code: code}
	if err != nil {
		result.Error = human.ErrorText(err)
		result.Kind = honeyant.KindOf(err)
	}
	if l.sendJSON(frameOutcome, result) == nil {
		<-l.ctx.Done()
	}
}

func (s *Server) answer(l *link, caller honeyant.NodeID) (int, error) {
	defer s.count(-1)
	if s.count(1) > mostRequests {
		return 0, failure(honeyant.Unavailable, "it has %d shells and logs open already; end one", mostRequests)
	}
	f, err := l.receive()
	if err != nil {
		return 0, err
	}
	var r request
	if f.kind != frameRequest || json.Unmarshal(f.body, &r) != nil {
		return 0, errFrame
	}
	ctx, stop := s.whileAllowed(l.ctx)
	defer stop()
	switch {
	case r.Logs != nil:
		return 0, s.logs(ctx, l, *r.Logs)
	case r.Sessions != "":
		return s.sessions.add(r.Sessions, 0), l.send(frameAccepted, nil)
	case r.Run != nil: // its arguments may have a secret
		app := cmp.Or(r.Run.App, r.Run.Login)
		s.sessions.add(app, 1)
		defer s.sessions.add(app, -1)
		s.Log.Info("audit: "+caller.String()+" asked for a command in "+parse.Clean(r.Run.Target.String()), "caller", caller, "command", "app.exec")
		return s.run(ctx, l, *r.Run)
	}
	return 0, failure(honeyant.Unsupported, "its daemon does not know the command; run: honeyant upgrade")
}

// whileAllowed returns a context that ends when the machine allows less than now.
func (h *Host) whileAllowed(ctx context.Context) (context.Context, func()) {
	ctx, end := context.WithCancelCause(ctx)
	was, changed := h.Consent()
	go func() {
		for {
			select {
			case <-ctx.Done():
				return
			case <-changed:
			}
			now, next := h.Consent()
			if was.Services && !now.Services || was.Sites && !now.Sites {
				end(failure(honeyant.NotPermitted, "its root has taken back what it allowed"))
			}
			was, changed = now, next
		}
	}()
	return ctx, func() { end(nil) }
}

// Dial connects to the Server of a machine. 0 is this one.
func (s *Server) Dial(ctx context.Context, node honeyant.NodeID) (io.ReadWriteCloser, error) {
	if node == 0 || node == s.Self {
		near, far := net.Pipe()
		s.accept(far, s.Self)
		return near, nil
	}
	address, known := s.Resolve(node)
	if !known {
		return nil, errors.New("its address is not known")
	}
	ctx, cancel := context.WithTimeout(ctx, dialDeadline)
	defer cancel()
	return s.Network.Dial(ctx, address, node, rpc.ProtoRemote)
}

// Route turns a connection to the daemon's socket into one to a machine's Server.
func (s *Server) Route() api.Route {
	return api.Route{Pattern: "POST " + routePrefix + "{node}", Serve: s.carry}
}

func (s *Server) carry(w http.ResponseWriter, r *http.Request) {
	node, err := strconv.ParseUint(r.PathValue("node"), 10, 32)
	var far io.ReadWriteCloser
	if err == nil {
		far, err = s.Dial(r.Context(), honeyant.NodeID(node))
	}
	if err != nil {
		http.Error(w, human.ErrorText(err), http.StatusBadGateway)
		return
	}
	defer far.Close()
	near, buffered, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return
	}
	defer near.Close()
	const switched = "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: " + string(rpc.ProtoRemote) + "\r\n\r\n"
	if _, err := io.WriteString(near, switched); err != nil {
		return
	}
	go func() {
		_, _ = io.Copy(far, buffered.Reader) // the links at both ends notice
		far.Close()
	}()
	_, _ = io.Copy(near, far)
}
