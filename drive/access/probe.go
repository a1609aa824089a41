package access

import "context"

type probeKey struct{}

// AsProbe marks the request by which the gateway sees whether a site works.
func AsProbe(ctx context.Context) context.Context { return context.WithValue(ctx, probeKey{}, true) }

// IsProbe reports whether AsProbe has marked a request.
func IsProbe(ctx context.Context) bool { return ctx.Value(probeKey{}) != nil }

type insideKey struct{}

// AsInsideProbe marks a probe that crosses no socket, so that nobody can imitate it.
func AsInsideProbe(ctx context.Context) context.Context {
	return context.WithValue(ctx, insideKey{}, true)
}

// IsInsideProbe reports whether AsInsideProbe has marked a request.
func IsInsideProbe(ctx context.Context) bool { return ctx.Value(insideKey{}) != nil }
