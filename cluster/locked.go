package cluster

import (
	"bytes"
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"errors"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/internal/rpc/wire"
)

// A node without its disk key cannot use its private key either, so it cannot connect as a member.
// It sends a notice that it has signed in advance, where strangers may connect. A notice changes
// only the words about a node that is down (doc/format/identity.md).

const (
	fileNotice = "locked"

	noticeWait = 3 * time.Second  // for all members to take a notice
	lockedFor  = 30 * time.Second // a notice counts so long; the service repeats it at each attempt to start
)

// noticeKind is what a notice begins with, as no join request does, and what its signature means.
type noticeKind struct{ magic, meaning string }

var lockedNotice = noticeKind{"LOCKED1", "honeyant waits for its disk key"}

// notice follows the magic of its kind.
type notice struct{ Certificate, Signature []byte }

func (n *notice) fields(c *wire.Codec) {
	c.Bytes(&n.Certificate, mostDER)
	c.Bytes(&n.Signature, mostDER)
}

// digest is what the node signs.
func (n *notice) digest(kind noticeKind) []byte {
	sum := sha256.Sum256(append([]byte(kind.meaning+"\x00"), n.Certificate...))
	return sum[:]
}

func isNotice(raw []byte) bool { return bytes.HasPrefix(raw, []byte(lockedNotice.magic)) }

// PrepareNotice leaves what TellLocked will send, unless it is there.
func (i *Identity) PrepareNotice() error {
	path := filepath.Join(i.dir, fileNotice)
	if raw, err := os.ReadFile(path); err == nil && i.noticeFrom(raw) == i.self {
		return nil
	}
	raw, err := i.sign(lockedNotice)
	if err != nil {
		return err
	}
	return config.WriteFile(path, raw, 0o600)
}

// sign returns a notice from this node.
func (i *Identity) sign(kind noticeKind) (raw []byte, err error) {
	n := &notice{Certificate: i.cert.Load().Leaf.Raw}
	if n.Signature, err = i.key.Sign(rand.Reader, n.digest(kind), crypto.SHA256); err != nil {
		return nil, err
	}
	return append([]byte(kind.magic), wire.First.Marshal(n.fields)...), nil
}

// noticeFrom returns the node that says in a notice that it waits for its key, or 0.
func (i *Identity) noticeFrom(raw []byte) honeyant.NodeID { return i.signer(lockedNotice, raw) }

// signer returns the node of this colony that has signed a notice of that kind, or 0.
func (i *Identity) signer(kind noticeKind, raw []byte) honeyant.NodeID {
	n := new(notice)
	if body, ok := bytes.CutPrefix(raw, []byte(kind.magic)); !ok || wire.Receive(body, n.fields) != nil {
		return 0
	}
	cert, err := x509.ParseCertificate(n.Certificate)
	if err != nil || cert.CheckSignatureFrom(i.ca) != nil {
		return 0
	}
	if key, ok := cert.PublicKey.(*ecdsa.PublicKey); !ok || !ecdsa.VerifyASN1(key, n.digest(kind), n.Signature) {
		return 0
	}
	node, _ := rpc.NodeOf(cert) // 0 if it names none
	return node
}

// TellLocked tells the members that the node in dir waits for its disk key. It tells all of them,
// since there may be no leader. dial is JoinOptions.Dial.
func TellLocked(ctx context.Context, dir config.Layout, dial func(context.Context, string, [sha256.Size]byte) (rpc.Conn, *x509.Certificate, error)) error {
	raw, noNotice := os.ReadFile(filepath.Join(dir.Identity(), fileNotice))
	caPEM, noCA := os.ReadFile(filepath.Join(dir.Identity(), fileCACert))
	m, noMap := LoadMap(dir.MapFile())
	if err := errors.Join(noNotice, noCA, noMap); err != nil || m == nil {
		return err
	}
	ca, err := parseCert(caPEM)
	if err != nil {
		return err
	}
	self := (&Identity{ca: ca}).noticeFrom(raw)
	ctx, cancel := context.WithTimeout(ctx, noticeWait)
	defer cancel()
	var all sync.WaitGroup
	for _, one := range m.Nodes {
		if one.ID == self || one.State == honeyant.NodeRemoved || m.IsLaptop(one) {
			continue
		}
		all.Go(func() {
			conn, _, err := dial(ctx, one.Address, sha256.Sum256(ca.Raw))
			if err != nil {
				return // it is down, or locked too
			}
			defer conn.Close()
			defer context.AfterFunc(ctx, func() { conn.Close() })()
			if writeJoin(conn, raw) == nil {
				_, _ = readJoin(conn, joinRequests) // only to know that it has arrived
			}
		})
	}
	all.Wait()
	return nil
}

// hearNotice books a notice. Errors: Invalid.
func (a *Agent) hearNotice(raw []byte) error {
	node := a.o.Identity.noticeFrom(raw)
	if node == 0 || a.o.Identity.Authorize(node) != nil {
		return honeyant.E(opJoin, honeyant.Invalid, "notice", errors.New("no member has signed it"))
	}
	a.locked.Store(node, time.Now())
	return nil
}

// serveNotice books a stranger's notice and passes it on: its sender may not reach the leader.
func (a *Agent) serveNotice(ctx context.Context, raw []byte) error {
	if err := a.hearNotice(raw); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, noticeWait/2)
	defer cancel()
	if leader := a.Leader(); leader != 0 {
		_, _ = a.call(ctx, leader, MethodJoin, raw) // the next notice comes in seconds
	}
	return nil
}

// Locked reports whether a node has just said that it waits for its disk key. Ask only about a node
// that is silent.
func (a *Agent) Locked(node honeyant.NodeID) bool {
	at, ok := a.locked.Load(node)
	return ok && time.Since(at.(time.Time)) < lockedFor
}
