package api

import (
	"context"
	"encoding/json"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/endpoint"
)

// SocketName is the file name of the socket in the node's directory.
const SocketName = "honeyant.sock"

// CallDeadline ends a call whose context has no earlier one.
const CallDeadline = 2 * time.Minute

// Method answers one call. Params is the JSON the caller sent, possibly empty.
type Method func(ctx context.Context, params json.RawMessage) (any, error)

// Methods maps names to methods.
type Methods map[string]Method

// Typed makes a Method of a function over structures. Unknown keys in params are refused.
func Typed[P, R any](f func(ctx context.Context, p P) (R, error)) Method {
	return func(ctx context.Context, raw json.RawMessage) (any, error) {
		var p P
		if len(raw) > 0 {
			if err := strictUnmarshal(raw, &p); err != nil {
				return nil, honeyant.E("admin.Call", honeyant.Invalid, "parameters", err)
			}
		}
		return f(ctx, p)
	}
}

// None is for methods without parameters or without an answer.
type None = endpoint.None
