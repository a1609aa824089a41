package credentials

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/keyring"
	"github.com/honeyant/honeyant/api/registry"
)

var quiet = slog.New(slog.DiscardHandler)

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// link is one machine's way to the registry. While it is cut, calls hang.
type link struct {
	registry.Client
	cut  atomic.Bool
	puts atomic.Int64
}

func linkTo(r registry.Client) *link {
	l := &link{}
	l.Call = func(ctx context.Context, method string, params, result any) error {
		if l.cut.Load() {
			<-ctx.Done()
			return honeyant.Unavailable
		}
		if method == "registry.put" {
			l.puts.Add(1)
		}
		return r.Call(ctx, method, params, result)
	}
	return l
}

func start(t *testing.T, r registry.Client, dir string) *Colony {
	t.Helper()
	c, err := Start(t.Context(), r, dir, quiet)
	must(t, err)
	t.Cleanup(c.Close)
	return c
}

const site = "certificates/ca/example.org/example.org"

var files = []string{keyring.Key, keyring.Certificate, keyring.Metadata}

// newBundle returns a certificate with its key. Which name it is for does not matter.
func newBundle(t *testing.T) keyring.Bundle {
	both, err := newRoot()
	must(t, err)
	return keyring.Bundle{keyring.Key: append([]byte("key\n"), both...), keyring.Certificate: both, keyring.Metadata: []byte("{}")}
}
