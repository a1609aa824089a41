// Package floor is the least that a commit with two copies can cost: one TLS round trip to each of
// two servers, which sync a file at the same time. Any error ends the program.
package floor

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"io"
	"log"
	"math/big"
	"os"
	"sync"
	"syscall"
	"time"
)

const (
	record = 8 << 10
	ring   = 4 << 20 // overwriting spares the file system's journal
)

func must[T any](v T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return v
}

// certificate is the same in every process, so that the client can verify it.
func certificate() (tls.Certificate, *x509.CertPool) {
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	self := &x509.Certificate{SerialNumber: big.NewInt(1), DNSNames: []string{"floor"}, NotAfter: time.Date(2100, 1, 1, 0, 0, 0, 0, time.UTC)}
	der := must(x509.CreateCertificate(rand.Reader, self, self, key.Public(), key))
	roots := x509.NewCertPool()
	roots.AddCert(must(x509.ParseCertificate(der)))
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}, roots
}

// Serve answers one client after another, and syncs their records in the file at path.
func Serve(path, address string) {
	own, _ := certificate()
	f, l := must(os.Create(path)), must(tls.Listen("tcp", address, &tls.Config{Certificates: []tls.Certificate{own}}))
	for range ring / record {
		must(f.Write(make([]byte, record)))
	}
	must(f, f.Sync())
	for p := make([]byte, record); ; {
		conn := must(l.Accept())
		for at := int64(0); ; at = (at + record) % ring {
			if _, err := io.ReadFull(conn, p); err != nil {
				break
			}
			must(must(f.WriteAt(p, at)), syscall.Fdatasync(int(f.Fd())))
			must(conn.Write(p[:1]))
		}
		conn.Close()
	}
}

// Dial connects to the servers. commit returns when all have synced 8 KiB. It is safe for
// concurrent use.
func Dial(addresses []string) (commit func()) {
	_, roots := certificate()
	var conns []*tls.Conn
	for _, address := range addresses {
		conns = append(conns, must(tls.Dial("tcp", address, &tls.Config{RootCAs: roots, ServerName: "floor"})))
	}
	var mu sync.Mutex
	p := make([]byte, record)
	return func() {
		mu.Lock()
		defer mu.Unlock()
		must(rand.Read(p[:16]))
		for _, conn := range conns {
			must(conn.Write(p))
		}
		for _, conn := range conns {
			must(io.ReadFull(conn, p[:1]))
		}
	}
}
