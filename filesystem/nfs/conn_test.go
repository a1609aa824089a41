package nfs

import (
	"bytes"
	"crypto/ed25519"
	cryptorand "crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"hash/crc32"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v4 "github.com/buildbarn/go-xdr/pkg/protocols/nfsv4"

	"github.com/honeyant/honeyant/filesystem/vfs/vfstest"
)

func TestTLS(t *testing.T) {
	run(t, func(r *rig, plain *testClient) {
		public, key, _ := ed25519.GenerateKey(nil)
		cert := &x509.Certificate{DNSNames: []string{"localhost"}, NotAfter: time.Now().Add(time.Hour)}
		der, err := x509.CreateCertificate(cryptorand.Reader, cert, cert, public, key)
		r.ok(err)
		cert, _ = x509.ParseCertificate(der)
		roots := x509.NewCertPool()
		roots.AddCert(cert)
		r.export(&Export{Path: "/", TLS: &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}}}})

		conn := r.dial("127.0.0.2:701")
		var probe encoder
		probe.words(1, rpcCall, rpcVersion, 100003, 4, procNull, authTLS, 0, authNone, 0)
		writeRecord(conn, probe)
		reply, _ := readRecord(conn)
		is(r, "the verifier", string(reply[20:28]), "STARTTLS")
		secure := tls.Client(conn, &tls.Config{RootCAs: roots, ServerName: "localhost", NextProtos: []string{"sunrpc"}})
		r.ok(secure.Handshake())
		is(r, "protocol", secure.ConnectionState().NegotiatedProtocol, "sunrpc")
		root := r.over(secure).hello("b", 1).handle("")
		plain.at("", errAccess)
		plain.do(errStale, root)
	})
}

func TestRecords(t *testing.T) {
	run(t, func(r *rig, c *testClient) {
		call := c.encode(0, c.sequence()).b
		c.conn.Write(append([]byte{0, 0, 0, 5}, call[:5]...))
		writeRecord(c.conn, encoder{call[5:]})
		is(r, "a call in two fragments", binary.BigEndian.Uint32(<-c.replies), 0)
		began := time.Now()
		c.conn.Write([]byte("GET "))
		_, open := <-c.replies
		is(r, "closed at once", !open && time.Since(began) == 0, true)
	})
}

func (r *rig) allMemoryIsBack() {
	synctest.Wait()
	is(r, "all memory is back", r.s.requests.TryAcquire(r.s.o.bufferMemory()) && r.s.replies.TryAcquire(r.s.o.bufferMemory()), true)
}

func TestStalledClientHoldsNobodyUp(t *testing.T) {
	run(t, func(r *rig, c *testClient) {
		r.put("f", string(make([]byte, maxIO)), 0o644)
		f, stalled := c.handle("f"), r.dial("127.0.0.2:701")
		for slot := uint32(1); slot < maxSlots; slot++ {
			sequence := &v4.NfsArgop4_OP_SEQUENCE{Opsequence: v4.Sequence4args{SaSessionid: c.session, SaSequenceid: 1, SaSlotid: slot}}
			writeRecord(stalled, c.encode(0, sequence, f, readOp(anonymousID)))
		}
		time.Sleep(time.Second)
		began := time.Now()
		is(r, "bytes", len(last[v4.Read4resok](c.do(0, f, readOp(anonymousID))).Data), maxIO)
		is(r, "at once", time.Since(began) < time.Second, true)
		time.Sleep(recordDeadline)
		r.allMemoryIsBack()
	})
}

// runSmall is run with the least that a server needs, since fuzzers make one for each input.
func runSmall(t *testing.T, test func(*rig)) {
	synctest.Test(t, func(t *testing.T) {
		r := &rig{T: t, colony: vfstest.NewCluster(t, 1, 1<<30)}
		r.start(Options{Node: 1})
		test(r)
		r.allMemoryIsBack()
		r.s.Close()
		is(r, "open files", r.s.v.Stats().OpenFiles, 0)
	})
}

// variants returns p, and copies of it with some words changed and the end cut off. Starting a
// server costs far more than a request. The seeds get none, so that ordinary runs stay short.
func variants(t *testing.T, p []byte) [][]byte {
	all, chance := [][]byte{p}, rand.New(rand.NewPCG(uint64(crc32.ChecksumIEEE(p)), 0))
	for len(all) < 100 && !strings.Contains(t.Name(), "/seed#") && len(p) >= 4 {
		v := slices.Clone(p)
		for range 1 + chance.IntN(3) {
			word := []uint32{chance.Uint32N(4), chance.Uint32N(80), 1 << chance.IntN(32), 1<<chance.IntN(33) - 1, chance.Uint32()}
			binary.BigEndian.PutUint32(v[4*chance.IntN(len(v)/4):], word[chance.IntN(len(word))])
		}
		all = append(all, v[:min(len(v), 1+chance.IntN(4*len(v)))])
	}
	return all
}

// someOperations returns a few whole operations, and each number followed by zeros.
func someOperations() (all [][]byte) {
	for _, o := range []op{createOp("g", 1), mkdirOp("d"), lockOp(currentID, 0, false), readDirOp(0, 999), getAttrOp(allAttrs.without(writeOnlyAttrs)),
		writeOp(currentID, 0, []byte("x")), readOp(currentID), exchange("b", 1), setAttrOp(v4.FATTR4_ACL, 1, 0, 3, 7, 1, '5'<<24)} {
		var b bytes.Buffer
		o.WriteTo(&b)
		all = append(all, b.Bytes())
	}
	for number := range byte(len(operations) + 1) {
		all = append(all, append([]byte{0, 0, 0, number}, make([]byte, 80)...))
	}
	return all
}

// tryBytes sends bytes as operations on a directory, and on an open file.
func (r *rig) tryBytes(c *testClient, p []byte) {
	for _, before := range []op{saveOp, createOp("f", 1)} {
		e := c.encode(3, c.sequence(), &v4.NfsArgop4_OP_PUTROOTFH{}, before, saveOp)
		e.fixed(p)
		writeRecord(c.conn, e)
		is(r, "a reply", len(<-c.replies) > 0, true)
	}
}

func TestOperationsThatAreCutShort(t *testing.T) {
	for _, p := range someOperations() {
		runSmall(t, func(r *rig) {
			c := r.mount("a")
			for n := len(p); n > 0; n = min(n-4, n*3/4) {
				r.tryBytes(c, p[:n])
			}
		})
	}
}

// FuzzOperations sends bytes as operations on a directory and an open file.
func FuzzOperations(f *testing.F) {
	for _, p := range someOperations() {
		f.Add(p)
	}
	f.Fuzz(func(t *testing.T, p []byte) {
		runSmall(t, func(r *rig) {
			c := r.mount("a")
			for _, p := range variants(t, p) {
				r.tryBytes(c, p)
			}
		})
	})
}

// FuzzOperations40 is FuzzOperations for NFS 4.0, where no session stands before them. In the
// bytes, "clientID" and "the open's ID is" stand for those IDs, which cannot be guessed.
func FuzzOperations40(f *testing.F) {
	for number := range byte(lastOp[0] + 2) {
		for _, id := range []string{"", "clientID", "the open's ID is"} {
			at := clientAt[v4.NfsOpnum4(number)].words
			if number == byte(v4.OP_LOCK) {
				at++
			}
			f.Add(slices.Concat([]byte{0, 0, 0, number}, bytes.Repeat([]byte{0, 0, 0, 1}, at), []byte(id), make([]byte, 60)))
		}
	}
	f.Fuzz(func(t *testing.T, p []byte) {
		runSmall(t, func(r *rig) {
			c := r.mount40("b", 1)
			var ids encoder
			ids.uint64(c.id)
			ids.stateID(last[stateID](c.at("", 0, c.mine(createOp("f", 1)))))
			p = bytes.ReplaceAll(bytes.ReplaceAll(p, []byte("clientID"), ids.b[:8]), []byte("the open's ID is"), ids.b[8:])
			for _, at := range []op{c.handle(""), c.handle("f")} {
				for _, over := range []*testClient{c, r.dial40("127.0.0.3:700")} {
					for _, p := range variants(t, p) {
						e := over.encode(3, at, saveOp)
						e.fixed(p)
						writeRecord(over.conn, e)
						is(r, "a reply", len(<-over.replies) > 0, true)
					}
				}
			}
		})
	})
}

// FuzzStream sends bytes as they come from the network: record marks, RPC headers and all.
func FuzzStream(f *testing.F) {
	for _, words := range [][]uint32{
		{lastFragment | 40, 1, rpcCall, rpcVersion, 100003, 3, procNull, authNone, 0, authNone, 0},
		{lastFragment | 40, 1, rpcCall, rpcVersion, 100003, 4, procNull, authTLS, 0, authNone, 0},
		{4, 1, lastFragment | 4, rpcReply},
		{lastFragment | 80, 1, rpcCall, rpcVersion, 100003, 4, procCompound, authSys, 24, 0, 0, 7, 7, 1, 7, authNone, 0, 0, 0, 1, uint32(v4.OP_PUTROOTFH)},
		{lastFragment | 52, 1, rpcCall, rpcVersion, 100003, 4, procCompound, authNone, 0, authNone, 0, 0, 0, maxOps40 + 1},
		{maxRecord + 1},
	} {
		var e encoder
		e.words(words...)
		f.Add(e.b)
	}
	f.Fuzz(func(t *testing.T, p []byte) {
		runSmall(t, func(r *rig) {
			c := r.mount("a")
			for _, p := range variants(t, p) {
				conn := r.dial("127.0.0.3:700")
				go io.Copy(io.Discard, conn)
				conn.Write(p)
				synctest.Wait()
				conn.Close()
			}
			c.at("", 0)
		})
	})
}
