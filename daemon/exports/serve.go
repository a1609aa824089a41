package exports

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"

	"github.com/honeyant/honeyant/filesystem/nfs"
)

type listener struct {
	net.Listener
	accepting bool
}

// prepare does all for an NFS export that can fail. publish then serves it.
func (t *Table) prepare(ctx context.Context, e *entry) error {
	to, err := networks(e.To, e.Public)
	if err != nil {
		return refuse(e.Path, err)
	}
	if e.ShareModes && e.DelegateAll {
		return refuse("--share-modes", errors.New("it turns delegations off; leave out --delegate-all"))
	}
	served := &nfs.Export{Path: e.Name, Root: e.Root, Listen: e.Listen, To: to,
		ReadOnly: e.ReadOnly, NoRootSquash: e.NoRootSquash, AnyPort: e.AnyPort, LazyNames: e.LazyNames, DelegateAll: e.DelegateAll,
		ShareModes: e.ShareModes}
	if cert, key := e.TLSCert, e.TLSKey; cert != "" || key != "" {
		load := func(*tls.ClientHelloInfo) (*tls.Certificate, error) { // each time, so that a renewal counts
			pair, err := tls.LoadX509KeyPair(cert, key)
			return &pair, err
		}
		if _, err := load(nil); err != nil {
			return refuse("--tls-cert, --tls-key", err)
		}
		served.TLS = &tls.Config{GetCertificate: load}
	}
	if err := t.startServer(ctx); err != nil {
		return err
	}
	if t.listeners[e.Listen] == nil {
		l, err := net.Listen("tcp", e.Listen)
		if err != nil {
			return refuse("", fmt.Errorf("%w; choose another address or port with --listen, or end the server or export that has it", err))
		}
		t.listeners[e.Listen] = &listener{Listener: l}
	}
	e.served, e.problem = served, ""
	return nil
}

func (t *Table) startServer(ctx context.Context) error {
	if t.server != nil {
		return nil
	}
	v, err := t.o.Volume(ctx)
	if err != nil {
		return err
	}
	server, err := t.o.Server(ctx, v)
	t.mu.Lock()
	defer t.mu.Unlock()
	t.server, t.volume = server, v
	return err
}

// publish makes the server and its listeners follow the list.
func (t *Table) publish() {
	server := t.server
	if server == nil {
		return
	}
	var served []*nfs.Export
	for _, e := range t.entries {
		if e.served != nil {
			served = append(served, e.served)
		} else if e.Protocol == NFS { // admits nobody, also through an export around it
			served = append(served, &nfs.Export{Path: e.Name, Root: e.Root})
		}
	}
	t.closeListeners(served)
	server.SetExports(served)
	for name, l := range t.listeners {
		// A client that came back before its export would be told that its files are gone.
		waiting := slices.ContainsFunc(t.entries, func(e entry) bool { return e.Listen == name && e.served == nil && e.TLSCert == "" })
		if !l.accepting && !waiting {
			l.accepting = true
			go server.Serve(l, name)
		}
	}
	if !slices.ContainsFunc(t.entries, func(e entry) bool { return e.Protocol == NFS }) {
		server.Close()
		t.mu.Lock()
		defer t.mu.Unlock()
		t.server = nil
	}
}

func (t *Table) closeListeners(keep []*nfs.Export) {
	for name, l := range t.listeners {
		if !slices.ContainsFunc(keep, func(e *nfs.Export) bool { return e.Listen == name }) {
			_ = l.Close() // nothing is lost with it
			delete(t.listeners, name)
		}
	}
}
