// Package sftp serves a directory over SSH to the gateway's users, who need no account on the
// machine. It offers the subsystem sftp and nothing else. doc/access/s3.md#sftp has the promises
// and limits.
package sftp

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"time"

	"golang.org/x/crypto/ssh"

	"github.com/honeyant/honeyant/api/accounts"
	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/served"
	"github.com/honeyant/honeyant/drive/users"
)

const (
	maxLogins   = 256 // connections that have not logged in yet
	maxPerPeer  = 32  // of them from one address; also the connections of one user
	maxSessions = 64  // each may hold an SSH window of 2 MiB and two packets

	// A user may have half of the sessions. The last ones are kept for users who have few.
	maxUserSessions = maxSessions / 2
	keptSessions    = 16
	fewSessions     = 4

	loginDeadline   = time.Minute
	requestDeadline = time.Minute // to work on a request and to send the answer
	idleDeadline    = time.Hour   // without a byte from the client
	acceptPause     = 100 * time.Millisecond
)

// Server is an SFTP server. Made by New; safe for concurrent use.
type Server struct {
	Expose access.Expose // set it before Serve

	dir      *served.Dir
	users    *users.File
	log      *slog.Logger
	config   *ssh.ServerConfig
	fallback *ssh.ServerConfig // with more host keys; see greet
	closing  context.Context
	close    context.CancelFunc

	mu     sync.Mutex
	counts map[string]int // of connections and sessions, by what limits them
}

// stillValid is the key, in a login's ExtraData, of a func() bool that reports whether its password
// or key would still be accepted.
type stillValid struct{}

var errLogin = errors.New("wrong name, password or key")

// New returns a server of dir for the users in who.
func New(dir *served.Dir, who *users.File, hostKey ssh.Signer, log *slog.Logger) *Server {
	s := &Server{dir: dir, users: who, log: log, counts: map[string]int{}}
	s.closing, s.close = context.WithCancel(context.Background())
	safe := ssh.SupportedAlgorithms()
	s.config = &ssh.ServerConfig{
		Config:        ssh.Config{KeyExchanges: safe.KeyExchanges, Ciphers: safe.Ciphers, MACs: safe.MACs},
		ServerVersion: "SSH-2.0-Honeyant", PublicKeyAuthAlgorithms: safe.PublicKeyAuths,
		PasswordCallback: s.checkPassword, PublicKeyCallback: s.checkKey,
	}
	s.config.AddHostKey(hostKey)
	return s
}

func address(a net.Addr) netip.Addr {
	at, _ := netip.ParseAddrPort(a.String()) // all that have none count as one
	return at.Addr()
}

// storedName is the key of the user's name in the permissions. The client may spell it otherwise.
type storedName struct{}

func userOf(client *ssh.ServerConn) string {
	return client.Permissions.ExtraData[storedName{}].(string)
}

func (s *Server) meant(c ssh.ConnMetadata) string {
	names, _ := s.users.Logins(func(k users.Key) bool { return k.Kind == users.SSH }) // then nobody logs in
	return accounts.Meant(c.User(), names)
}

func (s *Server) checkPassword(c ssh.ConnMetadata, password []byte) (*ssh.Permissions, error) {
	name := s.meant(c)
	valid := s.users.Unchanged(name)
	ok, err := s.users.Check(s.closing, address(c.RemoteAddr()), name, string(password))
	if errors.Is(err, users.ErrGuessing) {
		return nil, &ssh.BannerError{Err: err, Message: err.Error() + "\n"}
	}
	if !ok {
		return nil, cmp.Or(err, errLogin)
	}
	return &ssh.Permissions{ExtraData: map[any]any{stillValid{}: valid, storedName{}: name}}, nil
}

func (s *Server) checkKey(c ssh.ConnMetadata, key ssh.PublicKey) (*ssh.Permissions, error) {
	name, fingerprint := s.meant(c), ssh.FingerprintSHA256(key)
	valid := func() bool { return s.users.HasSSHKey(name, fingerprint) }
	if !valid() {
		return nil, errLogin
	}
	return &ssh.Permissions{ExtraData: map[any]any{stillValid{}: valid, storedName{}: name}}, nil
}

// Serve accepts connections until the listener is closed. They live on until Shutdown.
func (s *Server) Serve(l net.Listener) {
	for {
		conn, err := l.Accept()
		switch {
		case errors.Is(err, net.ErrClosed):
			return
		case err != nil: // out of descriptors, most likely
			s.log.Warn("cannot accept an SFTP connection", "error", err.Error())
			time.Sleep(acceptPause)
		default:
			go s.serveConn(conn)
		}
	}
}

// Shutdown ends each session as soon as it has no open file. It does not wait.
func (s *Server) Shutdown() { s.close() }

// count adds n to the connections of a kind, and returns how many there are.
func (s *Server) count(kind string, n int) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.counts[kind] += n; s.counts[kind] == 0 {
		delete(s.counts, kind)
	}
	return s.counts[kind]
}

// idleConn ends a connection whose client has fallen silent.
type idleConn struct{ net.Conn }

func (c idleConn) Read(p []byte) (int, error) {
	c.SetReadDeadline(time.Now().Add(idleDeadline))
	return c.Conn.Read(p)
}

func (s *Server) login(conn net.Conn) (*ssh.ServerConn, <-chan ssh.NewChannel, error) {
	for kind, limit := range map[string]int{"in all": maxLogins, "from " + users.GuessNetwork(address(conn.RemoteAddr())): maxPerPeer} {
		defer s.count(kind, -1)
		if s.count(kind, 1) > limit {
			return nil, nil, fmt.Errorf("%d logins %s are under way", limit, kind)
		}
	}
	ctx, cancel := context.WithTimeout(s.closing, loginDeadline)
	defer cancel()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	stream, config := s.greet(conn)
	client, channels, requests, err := ssh.NewServerConn(idleConn{stream}, config)
	if err == nil {
		go ssh.DiscardRequests(requests)
	}
	return client, channels, err
}

func (s *Server) serveConn(conn net.Conn) {
	defer conn.Close()
	log := s.log.With("client", conn.RemoteAddr().String())
	client, channels, err := s.login(conn)
	if err != nil {
		log.Info("SFTP login failed", "error", err.Error())
		return
	}
	log = log.With("user", userOf(client))
	defer s.count("user "+userOf(client), -1)
	if s.count("user "+userOf(client), 1) > maxPerPeer {
		log.Warn("SFTP login refused: the user has too many connections", "limit", maxPerPeer)
		return
	}
	log.Info("SFTP login")
	loggedIn, keepsFolders := client.Permissions.ExtraData[stillValid{}].(func() bool), s.users.KeepsFolders(userOf(client), s.dir.Path())
	valid := func() bool { return loggedIn() && keepsFolders() }
	defer users.Watch(valid, func() {
		log.Info("SFTP login ended: its password, key or folder was changed or removed")
		conn.Close()
	})()
	var busy sync.RWMutex // sessions hold it for reading
	defer context.AfterFunc(s.closing, func() {
		busy.Lock()
		defer busy.Unlock()
		conn.Close()
	})()
	for offer := range channels {
		go func() {
			busy.RLock()
			defer busy.RUnlock()
			s.serveChannel(client, offer, valid, log)
		}()
	}
}

// takeSession counts a session of a user, until leave.
func (s *Server) takeSession(user string) (leave func(), err error) {
	leave = func() {
		s.count("sessions", -1)
		s.count("sessions of "+user, -1)
	}
	switch all, own := s.count("sessions", 1), s.count("sessions of "+user, 1); {
	case all > maxSessions:
		err = fmt.Errorf("%d sessions are open; try again later", maxSessions)
	case own > maxUserSessions, own > fewSessions && all > maxSessions-keptSessions:
		err = fmt.Errorf("you have %d sessions open; close one first", own-1)
	default:
		return leave, nil
	}
	leave()
	return nil, err
}

func (s *Server) serveChannel(client *ssh.ServerConn, offer ssh.NewChannel, valid func() bool, log *slog.Logger) {
	if offer.ChannelType() != "session" {
		offer.Reject(ssh.Prohibited, "this server offers SFTP only")
		return
	}
	leave, err := s.takeSession(userOf(client))
	if err != nil {
		offer.Reject(ssh.ResourceShortage, err.Error())
		return
	}
	defer leave()
	channel, requests, err := offer.Accept()
	if err != nil {
		return
	}
	defer channel.Close()
	watchdog := time.AfterFunc(requestDeadline, func() {
		log.Warn("SFTP request exceeded its deadline", "limit_seconds", requestDeadline.Seconds())
		client.Close()
	})
	defer watchdog.Stop()
	wanted := awaitSubsystem(requests)
	go ssh.DiscardRequests(requests)
	status := uint32(1)
	if wanted {
		began := time.Now()
		session := &session{Server: s, channel: channel, watchdog: watchdog, user: userOf(client), valid: valid}
		if err := session.run(); err != nil {
			log = log.With("error", err.Error())
		} else {
			status = 0
		}
		log.Info("SFTP session ended", "seconds", time.Since(began).Seconds(), "in_bytes", session.received, "out_bytes", session.sent.Load())
	} else {
		io.WriteString(channel.Stderr(), "This server offers SFTP only.\r\n")
	}
	channel.SendRequest("exit-status", false, binary.BigEndian.AppendUint32(nil, status)) // scp fails without it
}

// awaitSubsystem reports whether the client starts SFTP, and not a program.
func awaitSubsystem(requests <-chan *ssh.Request) bool {
	for r := range requests {
		starts := r.Type == "subsystem" || r.Type == "exec" || r.Type == "shell"
		r.Reply(starts, nil)
		if starts {
			name, _ := cutString(r.Payload)
			return r.Type == "subsystem" && name == "sftp"
		}
	}
	return false
}
