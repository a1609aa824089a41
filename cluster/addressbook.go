package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"net"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/rpc"
)

const (
	mostClaims  = 4                      // addresses remembered of one node, besides the one at which it answered
	mostAddress = 300                    // bytes, as in a heartbeat
	mostDoors   = 8                      // addresses of members, whichever they are
	dialNext    = 250 * time.Millisecond // an address that has not answered for so long lets the next one be tried beside it (RFC 8305)
)

// AddressBook knows where the other nodes may be, besides what the map says. The map can be wrong
// for several at once, as when all machines get new addresses, and then nobody is left to correct
// it. No address is believed: whoever answers there proves by its certificate which node it is.
// Safe for concurrent use.
type AddressBook struct {
	path string

	mu    sync.Mutex // guards what follows
	nodes map[honeyant.NodeID]*entry
	doors []string
	dirty bool
}

// entry is what is known of one node.
type entry struct {
	good   string   // where it last answered
	claims []string // where it says that it is, was seen coming from, or is according to others; the oldest first
	lost   bool     // it answered nowhere when it was last dialled
}

// bookFile is the file of an address book (doc/format/identity.md).
type bookFile struct {
	Doors []string          `json:"doors,omitempty"`
	Nodes map[string]string `json:"nodes,omitempty"` // where each last answered
}

// OpenAddressBook reads the book at path, which may be absent, and what the join answered to id. A
// book that cannot be read is begun anew.
func OpenAddressBook(path string, id *Identity) *AddressBook {
	b := &AddressBook{path: path, nodes: map[honeyant.NodeID]*entry{}}
	var f bookFile
	if raw, err := os.ReadFile(path); err == nil && json.Unmarshal(raw, &f) == nil {
		b.doors = f.Doors
		for name, address := range f.Nodes {
			if node, err := honeyant.ParseNodeID(name); err == nil {
				b.nodes[node] = &entry{good: address}
			}
		}
	}
	if first := id.firstMap(); first != "" {
		if m, err := LoadMap(first); err == nil && m != nil {
			for _, n := range m.Nodes {
				b.Hear(n.ID, n.Address)
			}
		}
	}
	return b
}

// SaveDoor begins the book at path with the address at which a machine joined.
func SaveDoor(path, address string) error {
	b := &AddressBook{path: path, doors: []string{address}, dirty: true}
	return b.Save()
}

// Save writes down what has changed.
func (b *AddressBook) Save() error {
	b.mu.Lock()
	if !b.dirty || b.path == "" {
		b.mu.Unlock()
		return nil
	}
	f := bookFile{Doors: b.doors, Nodes: map[string]string{}}
	for id, e := range b.nodes {
		if e.good != "" {
			f.Nodes[id.String()] = e.good
		}
	}
	b.dirty = false
	b.mu.Unlock()
	raw, err := json.MarshalIndent(f, "", "  ")
	if err == nil {
		err = config.WriteFile(b.path, append(raw, '\n'), 0o600)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		b.mu.Lock()
		b.dirty = true
		b.mu.Unlock()
	}
	return err
}

func (b *AddressBook) entry(node honeyant.NodeID) *entry {
	e := b.nodes[node]
	if e == nil {
		e = &entry{}
		b.nodes[node] = e
	}
	return e
}

// Hear records an address at which a node may be.
func (b *AddressBook) Hear(node honeyant.NodeID, address string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	e := b.entry(node)
	if _, _, err := net.SplitHostPort(address); err != nil && address != honeyant.NAT || len(address) > mostAddress || address == e.good || slices.Contains(e.claims, address) {
		return
	}
	if e.claims = append(e.claims, address); len(e.claims) > mostClaims {
		e.claims = slices.Clone(e.claims[1:])
	}
}

// AddDoor records an address at which some member answered: a person named it.
func (b *AddressBook) AddDoor(address string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if slices.Contains(b.doors, address) {
		return
	}
	if b.doors = append(b.doors, address); len(b.doors) > mostDoors {
		b.doors = slices.Clone(b.doors[1:])
	}
	b.dirty = true
}

// Doors lists the addresses at which members were met whose name is not known.
func (b *AddressBook) Doors() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.doors)
}

// Lost reports whether a member of m answered nowhere when it was last dialled.
func (b *AddressBook) Lost(m *honeyant.Map) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	for id, e := range b.nodes {
		if n, ok := m.Node(id); ok && e.lost && n.State != honeyant.NodeRemoved {
			return true
		}
	}
	return false
}

// Known returns where each node answered that has been reached.
func (b *AddressBook) Known() map[honeyant.NodeID]string {
	b.mu.Lock()
	defer b.mu.Unlock()
	list := map[honeyant.NodeID]string{}
	for id, e := range b.nodes {
		if e.good != "" && !e.lost {
			list[id] = e.good
		}
	}
	return list
}

// Answered records where a node was reached.
func (b *AddressBook) Answered(node honeyant.NodeID, address string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	e := b.entry(node)
	e.lost = false
	if e.good == address {
		return
	}
	if e.good != "" && !slices.Contains(e.claims, e.good) {
		e.claims = append(e.claims, e.good)
	}
	e.good, b.dirty = address, true
	e.claims = slices.DeleteFunc(e.claims, func(a string) bool { return a == address })
	e.claims = e.claims[max(0, len(e.claims)-mostClaims):]
}

// candidates lists where to dial a node that is at address by the map.
func (b *AddressBook) candidates(node honeyant.NodeID, address string) []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	e := b.entry(node)
	list := []string{address}
	if e.good != "" && e.good != address {
		list = []string{e.good, address}
	}
	if e.lost {
		for _, a := range slices.Backward(e.claims) {
			if !slices.Contains(list, a) {
				list = append(list, a)
			}
		}
	}
	return list
}

// missed takes note that a node answered nowhere.
func (b *AddressBook) missed(node honeyant.NodeID) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.entry(node).lost = true
}

// Dialer is the part of rpc.Network that makes connections. Dial returns as soon as ctx ends.
type Dialer interface {
	Dial(ctx context.Context, addr string, node honeyant.NodeID, p rpc.Proto) (rpc.Conn, error)
}

// Dial connects to a node, which the map has at address, wherever it is. Where it last answered is
// tried first, then the map's address, then, from the next call after one that failed, all that is
// known.
func (b *AddressBook) Dial(ctx context.Context, d Dialer, address string, node honeyant.NodeID, p rpc.Proto) (rpc.Conn, error) {
	conn, at, err := dialAny(ctx, d, b.candidates(node, address), node, p)
	if err != nil {
		if !errors.Is(ctx.Err(), context.Canceled) { // who gives up early has proved nothing
			b.missed(node)
		}
		return nil, err
	}
	b.Answered(node, at)
	return conn, nil
}

// dialAny tries the addresses one after another, the next one as soon as one fails or takes long.
// The first that answers counts. The errors are joined, the first address's first.
func dialAny(ctx context.Context, d Dialer, list []string, node honeyant.NodeID, p rpc.Proto) (rpc.Conn, string, error) {
	if len(list) == 1 {
		conn, err := d.Dial(ctx, list[0], node, p)
		return conn, list[0], err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type result struct {
		conn rpc.Conn
		at   string
		err  error
	}
	results := make(chan result, len(list))
	tick := time.NewTicker(dialNext)
	defer tick.Stop()
	begun, ended := 0, 0
	faults := make([]error, len(list))
	next := func() {
		if begun == len(list) {
			return
		}
		at := list[begun]
		begun++
		go func() {
			conn, err := d.Dial(ctx, at, node, p)
			results <- result{conn, at, err}
		}()
	}
	next()
	for {
		select {
		case <-tick.C:
			next()
		case r := <-results:
			ended++
			if r.err == nil {
				cancel()
				for range begun - ended { // the others end with ctx, or have come a moment too late
					if late := <-results; late.conn != nil {
						late.conn.Close()
					}
				}
				return r.conn, r.at, nil
			}
			faults[slices.Index(list, r.at)] = r.err
			if ended == len(list) {
				return nil, "", errors.Join(faults...)
			}
			next()
		}
	}
}
