package failover_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/provision/localcluster"
)

// Both machines have these settings. They take the owner's address and the certificate.
const proxySettings = `defaults
  mode tcp
  timeout connect 10s
  timeout client 1h
  timeout server 1h
listen redis
  bind 127.0.0.1:16379
  server owner %[1]s:6379
listen encrypts
  bind 127.0.0.1:16380
  server owner %[1]s:16381 ssl verify none
listen decrypts
  bind :16381 ssl crt %[2]s
  server redis 127.0.0.1:6379
`

// BenchmarkForwarding asks Redis, which answers so fast that the way there is most of the time.
// HAProxy runs beside the application, as in the recipes by hand. For TLS, a second one runs beside
// Redis.
func BenchmarkForwarding(b *testing.B) {
	for _, program := range []string{"redis-server", "haproxy", "openssl"} {
		if _, err := exec.LookPath(program); err != nil {
			b.Skip(err)
		}
	}
	c := localcluster.Start(b, localcluster.Options{Namespaces: true, Sessions: true})
	app, owner := c.Machines[1], c.Machines[2]
	s := spec.Service{Path: "/redis", Port: 6379, PortAccess: spec.PortOpened, Command: []string{"redis-server", "--save", "", "--protected-mode", "no"}}
	define(c, s)
	standBy(owner, s.Path)
	host, settings, certificate := strings.Split(owner.Address, ":")[0], c.Dir+"/haproxy.cfg", c.Dir+"/haproxy.pem"
	c.Must(localcluster.Run("openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=owner", "-out", certificate, "-keyout", certificate+".key"))
	c.Must(os.WriteFile(settings, fmt.Appendf(nil, proxySettings, host, certificate), 0o644))
	for _, m := range []*localcluster.Machine{owner, app} {
		m.Spawn(m.Command(context.Background(), "haproxy", "-db", "-f", settings), m.Log)
	}

	const size = 1 << 20
	pong, value := []byte("+PONG\r\n"), fmt.Appendf(nil, "$%d\r\n%sx\r\n", size, make([]byte, size-1))
	for _, way := range []struct {
		name, address string
		from          *localcluster.Machine
	}{
		{"direct", host + ":6379", app}, {"haproxy", "127.0.0.1:16379", app}, {"forwarded", s.LocalAddress(), app},
		{"haproxy-on-the-owner", "127.0.0.1:16379", owner}, {"on-the-owner", s.LocalAddress(), owner},
		{"haproxy-with-tls", "127.0.0.1:16380", app}, // by now both listen
	} {
		dial := func() (net.Conn, error) {
			return localcluster.Dialer{From: way.from}.DialContext(b.Context(), "tcp4", way.address)
		}
		var conn net.Conn
		c.Until(deadline, way.name, func() bool { conn, _ = dial(); return conn != nil })
		defer conn.Close()
		buf := make([]byte, len(value))
		ask := func(b *testing.B, conn net.Conn, query string, want []byte) {
			_, _ = io.WriteString(conn, query) // the read fails too
			if _, err := io.ReadFull(conn, buf[:len(want)]); err != nil || !bytes.Equal(buf[:len(want)], want) {
				b.Fatalf("%.40q, %v", buf, err)
			}
		}
		ask(b, conn, fmt.Sprintf("SETRANGE value %d x\r\n", size-1), fmt.Appendf(nil, ":%d\r\n", size))
		b.Run("query/"+way.name, func(b *testing.B) {
			for b.Loop() {
				ask(b, conn, "PING\r\n", pong)
			}
		})
		b.Run("connect-and-query/"+way.name, func(b *testing.B) {
			for b.Loop() {
				conn, err := dial()
				if err != nil {
					b.Fatal(err)
				}
				ask(b, conn, "PING\r\n", pong)
				conn.Close()
			}
		})
		b.Run("1MiB/"+way.name, func(b *testing.B) {
			b.SetBytes(size)
			for b.Loop() {
				ask(b, conn, "GET value\r\n", value)
			}
		})
	}
}
