// This file lists which kinds of secrets the registry holds. It decrypts no entry, so a damaged one
// hides nothing.

package registrar

import (
	"context"
	"slices"

	"github.com/honeyant/honeyant/api/registry"
)

// Kinds returns the kinds of the stored entries, or all known ones if it cannot tell.
func (s *Store) Kinds(ctx context.Context) (held []registry.Kind) {
	err := s.scan(ctx, registry.Query{}, func(key string, _ []byte) bool {
		if k := registry.KindOf(key); !slices.Contains(held, k) {
			held = append(held, k)
		}
		return true
	})
	if err != nil {
		return registry.Kinds()
	}
	return held
}
