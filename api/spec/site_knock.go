// This file checks that a gateway answers at its public address, without reaching any site. Only an
// answer counts, since the kernel also accepts connections for a process that hangs.

package spec

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/netip"
	"strings"
)

// SampleName makes a name that a wildcard covers.
func SampleName(host string) string { return strings.Replace(host, "*", "honeyant-probe", 1) }

// Knock returns nil if a server at that address speaks the site's protocol.
func (s Site) Knock(ctx context.Context, at netip.AddrPort) error {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", at.String())
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	host := SampleName(s.DNSName())
	if s.TLS() {
		// The gateway reports its certificate itself. Without one it answers with an alert.
		secure := tls.Client(conn, &tls.Config{ServerName: host, InsecureSkipVerify: true})
		defer secure.Close()
		err := secure.Handshake()
		if alert, ok := errors.AsType[*net.OpError](err); ok && alert.Op == "remote error" {
			return nil
		}
		return err
	}
	if _, err := io.WriteString(conn, "OPTIONS * HTTP/1.1\r\nHost: "+host+"\r\nConnection: close\r\n\r\n"); err != nil {
		return err
	}
	start := make([]byte, len("HTTP/"))
	_, err = io.ReadFull(conn, start)
	if err == nil && string(start) != "HTTP/" {
		return errors.New("the answer is not HTTP")
	}
	return err
}
