package daemon

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"runtime"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/internal/host/proc"
	"github.com/honeyant/honeyant/internal/rpc"
)

const (
	programTime = 24 * time.Hour   // longest offer
	programSend = 30 * time.Minute // for one machine to take it
)

// program serves this node's binary to joining machines. The port speaks HTTP only during an offer,
// and only for a secret path, so a stranger costs at most a handshake.
type program struct {
	log     *slog.Logger
	net     rpc.Network
	address func() string
	start   func(func(context.Context)) // runs a goroutine of the node

	mu      sync.Mutex // guards what follows
	path    string     // "/" and a secret, the same for the life of the process
	sum     string
	until   time.Time
	serving bool
}

// offer starts or extends an offer.
func (p *program) offer(_ context.Context, req api.ProgramRequest) (api.ProgramOffer, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.path == "" {
		sum, err := sumOfFile(proc.Self.Program())
		if err != nil {
			return api.ProgramOffer{}, honeyant.E("node.Program", honeyant.Internal, proc.Self.Program(), err)
		}
		p.path, p.sum = "/"+rand.Text(), sum
	}
	life := min(max(time.Duration(req.Seconds*float64(time.Second)), time.Minute), programTime)
	if until := time.Now().Add(life); until.After(p.until) {
		p.until = until
	}
	if !p.serving {
		p.serving = true
		p.start(p.serve)
	}
	return api.ProgramOffer{Address: p.address(), Path: p.path, SHA256: p.sum, Arch: runtime.GOARCH}, nil
}

func sumOfFile(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	h := sha256.New()
	if _, err := io.Copy(h, f); err != nil {
		return "", err
	}
	return hex.EncodeToString(h.Sum(nil)), nil
}

// serve answers until the offer is over.
func (p *program) serve(ctx context.Context) {
	mux := http.NewServeMux()
	mux.HandleFunc("GET "+p.path, func(w http.ResponseWriter, r *http.Request) {
		p.log.Info("a machine is downloading the program", "from", r.RemoteAddr)
		http.ServeFile(w, r, proc.Self.Program())
	})
	server := &http.Server{Handler: mux, ReadHeaderTimeout: 10 * time.Second, WriteTimeout: programSend, MaxHeaderBytes: 8 << 10,
		ErrorLog: slog.NewLogLogger(p.log.Handler(), slog.LevelDebug)}
	var served sync.WaitGroup
	served.Go(func() { _ = server.Serve(plainListener{p.net.Listen(rpc.ProtoProgram), p.net.Addr()}) }) // ends with Close
	defer served.Wait()
	defer server.Close()
	for {
		p.mu.Lock()
		left := time.Until(p.until)
		if left <= 0 {
			p.serving = false
		}
		p.mu.Unlock()
		if left <= 0 {
			return
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(left):
		}
	}
}

// plainListener adapts a listener of the node's port to net.Listener.
type plainListener struct {
	rpc.Listener
	at string
}

func (l plainListener) Accept() (net.Conn, error) { return l.Listener.Accept() }

// Addr only names the listener in what http logs.
func (l plainListener) Addr() net.Addr { return portName(l.at) }

type portName string

func (portName) Network() string  { return "tcp" }
func (p portName) String() string { return string(p) }
