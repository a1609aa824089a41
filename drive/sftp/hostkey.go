package sftp

import (
	"bufio"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"encoding/binary"
	"encoding/pem"
	"io"
	"net"
	"slices"
	"strings"
	"time"

	"golang.org/x/crypto/ssh"
)

const (
	rsaBits = 2048 // which every client that needs RSA can check
	// offerDeadline is how long a client has to name its algorithms first. A few wait for the
	// server's.
	offerDeadline = 5 * time.Second
	maxOffer      = 16 << 10 // bytes of a client's version and algorithms that are looked at
)

// NewHostKey returns a private Ed25519 key in OpenSSH's format.
func NewHostKey() ([]byte, error) {
	_, key, err := ed25519.GenerateKey(nil)
	return marshalKey(key, err)
}

// NewECDSAHostKey is NewHostKey for ECDSA with the curve P-256.
func NewECDSAHostKey() ([]byte, error) {
	return marshalKey(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
}

// NewRSAHostKey is NewHostKey for RSA.
func NewRSAHostKey() ([]byte, error) { return marshalKey(rsa.GenerateKey(rand.Reader, rsaBits)) }

func marshalKey(key crypto.PrivateKey, err error) ([]byte, error) {
	if err != nil {
		return nil, err
	}
	block, err := ssh.MarshalPrivateKey(key, "")
	if err != nil {
		return nil, err
	}
	return pem.EncodeToMemory(block), nil
}

// AddFallbackKeys adds host keys of other types, for clients that do not know Ed25519. Call it
// once, before Serve.
func (s *Server) AddFallbackKeys(keys ...ssh.Signer) {
	all := *s.config
	for _, key := range keys {
		all.AddHostKey(key) // appends, which s.config does not see
	}
	s.fallback = &all
}

// greet returns the configuration for a client, and the connection to use with it.
//
// The client chooses among the keys that it is offered. Some, such as all that are written in Go,
// prefer ECDSA even if they have saved the Ed25519 key, and would then report an attack. So the
// other keys are offered only to a client that does not list Ed25519.
func (s *Server) greet(conn net.Conn) (net.Conn, *ssh.ServerConfig) {
	if s.fallback == nil {
		return conn, s.config
	}
	version := s.config.ServerVersion + "\r\n"
	_, _ = io.WriteString(conn, version) // if it fails, so does the handshake
	g := &greeted{Conn: conn, r: bufio.NewReaderSize(conn, maxOffer), sent: len(version)}
	_ = conn.SetReadDeadline(time.Now().Add(offerDeadline))
	algorithms := peekHostKeyAlgorithms(g.r)
	_ = conn.SetReadDeadline(time.Time{})
	if slices.Contains(algorithms, ssh.KeyAlgoED25519) {
		return g, s.config
	}
	return g, s.fallback
}

// peekHostKeyAlgorithms looks into the SSH_MSG_KEXINIT behind a client's version (RFC 4253,
// sections 4.2, 6 and 7.1). It returns nil if there is none.
func peekHostKeyAlgorithms(r *bufio.Reader) []string {
	at := 0
	next := func(n uint32) []byte {
		if n > maxOffer {
			return nil
		}
		p, err := r.Peek(at + int(n))
		if err != nil {
			return nil
		}
		at = len(p)
		return p[at-int(n):]
	}
	for b := []byte{0}; b[0] != '\n'; {
		if b = next(1); b == nil {
			return nil
		}
	}
	const kexInit = 20
	if head := next(4 + 1 + 1 + 16); head == nil || head[5] != kexInit { // lengths, type and cookie
		return nil
	}
	var list []byte
	for range 2 { // the first is that of key exchanges
		length := next(4)
		if length == nil {
			return nil
		}
		if list = next(binary.BigEndian.Uint32(length)); list == nil {
			return nil
		}
	}
	return strings.Split(string(list), ",")
}

// greeted is a connection whose first bytes are sent and read already.
type greeted struct {
	net.Conn
	r    *bufio.Reader
	sent int
}

func (g *greeted) Read(p []byte) (int, error) { return g.r.Read(p) }

func (g *greeted) Write(p []byte) (int, error) {
	skip := min(g.sent, len(p))
	if g.sent -= skip; skip == len(p) {
		return skip, nil
	}
	n, err := g.Conn.Write(p[skip:])
	return skip + n, err
}
