package daemon

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/meta"
)

// What the tests of the node's parts share.

var discard = slog.New(slog.DiscardHandler)

// colonyOf makes a map with a node for each word. Its letters mean: v voter, l learner, s has a
// store, d down, r removed.
func colonyOf(words ...string) *honeyant.Map {
	m := &honeyant.Map{}
	for i, w := range words {
		one := honeyant.Node{ID: honeyant.NodeID(i + 1), State: honeyant.NodeUp}
		one.Name, one.Address = one.ID.String(), one.ID.String()+":7268"
		for _, letter := range w {
			switch letter {
			case 'v':
				one.Role = honeyant.RoleVoter
			case 'l':
				one.Role = honeyant.RoleLearner
			case 's':
				m.Stores = append(m.Stores, honeyant.Store{ID: honeyant.StoreID(one.ID), Node: one.ID, State: honeyant.StoreActive, Capacity: 1 << 30})
			case 'd':
				one.State = honeyant.NodeDown
			case 'r':
				one.State = honeyant.NodeRemoved
			}
		}
		m.Nodes = append(m.Nodes, one)
	}
	return m
}

func always[T any](v T) func() T { return func() T { return v } }

// calling is a network of control calls. A node without a handler is down.
type calling map[honeyant.NodeID]rpc.Handler

func (c calling) Call(ctx context.Context, to honeyant.NodeID, m rpc.Method, req []byte) ([]byte, error) {
	if c[to] == nil {
		return nil, honeyant.E("", honeyant.Unavailable, to.String(), nil)
	}
	return c[to](ctx, 1, m, req)
}

// olderProgram knows no call.
func olderProgram(context.Context, honeyant.NodeID, rpc.Method, []byte) ([]byte, error) {
	return nil, honeyant.E("", honeyant.Unsupported, "", nil)
}

type doerFunc func(meta.Op) (meta.Reply, error)

func (f doerFunc) Do(_ context.Context, op meta.Op) (meta.Reply, error) { return f(op) }

func newHome(t *testing.T) *nodeDir {
	path := t.TempDir()
	return &nodeDir{path: path, dir: config.Layout(path), fs: vfs.Default, log: discard}
}

func touch(t *testing.T, paths ...string) {
	t.Helper()
	for _, path := range paths {
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte("x"), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
}

func exists(pattern string) bool {
	found, _ := filepath.Glob(pattern)
	return len(found) > 0
}
