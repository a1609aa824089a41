package socket

import (
	"context"
	"net"
	"net/http"
	"sync"
)

type shutdownKey struct{}

// AnnounceShutdown lets the handlers of a server use ShuttingDown.
func AnnounceShutdown(s *http.Server) {
	begun := make(chan struct{})
	s.RegisterOnShutdown(sync.OnceFunc(func() { close(begun) }))
	s.BaseContext = func(net.Listener) context.Context {
		return context.WithValue(context.Background(), shutdownKey{}, begun)
	}
}

// ShuttingDown returns a channel that is closed when the server of a request begins to shut down,
// or nil if it will not tell. A long poll must end then, since the server waits for it.
func ShuttingDown(ctx context.Context) <-chan struct{} {
	begun, _ := ctx.Value(shutdownKey{}).(chan struct{})
	return begun
}
