// A gateway checks others at the addresses and ports that visitors use. The kernel accepts a
// connection also for a process that hangs, so only an answer counts. No probe reaches a site.

package dnskeeper

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/netip"
	"strings"
	"sync"
	"time"

	"github.com/honeyant/honeyant/internal/hosting"
)

const probeDeadline = 4 * time.Second

// probeName makes a name that a wildcard covers.
func probeName(host string) string { return strings.Replace(host, "*", "honeyant-probe", 1) }

func probe(ctx context.Context, at netip.AddrPort, site hosting.Site) bool {
	ctx, cancel := context.WithTimeout(ctx, probeDeadline)
	defer cancel()
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", at.String())
	if err != nil {
		return false
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	host := probeName(site.DNSName())
	if site.TLS() {
		// The gateway reports its certificate itself. Without one it answers with an alert.
		secure := tls.Client(conn, &tls.Config{ServerName: host, InsecureSkipVerify: true})
		defer secure.Close()
		err := secure.Handshake()
		alert, _ := errors.AsType[*net.OpError](err)
		return err == nil || alert != nil && alert.Op == "remote error"
	}
	if _, err := io.WriteString(conn, "OPTIONS * HTTP/1.1\r\nHost: "+host+"\r\nConnection: close\r\n\r\n"); err != nil {
		return false
	}
	start := make([]byte, len("HTTP/"))
	_, err = io.ReadFull(conn, start)
	return err == nil && string(start) == "HTTP/"
}

func (k *Keeper) probeAll(ctx context.Context, targets map[netip.AddrPort]hosting.Site) map[string]bool {
	var mu sync.Mutex
	var probes sync.WaitGroup
	reaches := map[string]bool{}
	for at, site := range targets {
		probes.Go(func() {
			reached := k.probe(ctx, at, site)
			mu.Lock()
			defer mu.Unlock()
			reaches[at.String()] = reached
		})
	}
	probes.Wait()
	return reaches
}
