// Floor is the least that a commit with two copies can cost: one TLS round trip to each of two
// servers, which sync a file at the same time.
//
//	labfloor serve FILE ADDRESS
//	labfloor DURATION ADDRESS...    prints commits of 8 KiB a second
package main

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"log"
	"math/big"
	"os"
	"syscall"
	"time"
)

const (
	record = 8 << 10
	ring   = 4 << 20 // overwriting spares the file system's journal
)

func main() {
	log.SetFlags(0)
	switch args := os.Args[1:]; {
	case len(args) == 3 && args[0] == "serve":
		serve(args[1], args[2])
	case len(args) >= 2:
		fmt.Println(commit(must(time.ParseDuration(args[0])), args[1:]))
	default:
		log.Fatal("usage: labfloor serve FILE ADDRESS, or labfloor DURATION ADDRESS...")
	}
}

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

func serve(path, address string) {
	own, _ := certificate()
	f, l := must(os.Create(path)), must(tls.Listen("tcp", address, &tls.Config{Certificates: []tls.Certificate{own}}))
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

func commit(limit time.Duration, addresses []string) (perSecond float64) {
	_, roots := certificate()
	var conns []*tls.Conn
	for _, address := range addresses {
		conns = append(conns, must(tls.Dial("tcp", address, &tls.Config{RootCAs: roots, ServerName: "floor"})))
	}
	p, began, n := make([]byte, record), time.Now(), 0
	for ; time.Since(began) < limit; n++ {
		must(rand.Read(p[:16]))
		for _, conn := range conns {
			must(conn.Write(p))
		}
		for _, conn := range conns {
			must(io.ReadFull(conn, p[:1]))
		}
	}
	return float64(n) / time.Since(began).Seconds()
}
