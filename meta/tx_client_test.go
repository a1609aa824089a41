package meta_test

import (
	"crypto/sha256"
	"fmt"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
)

func tokenHash(n int) []byte {
	hash := sha256.Sum256(fmt.Append(nil, n))
	return hash[:]
}

func TestSessionsCannotKeepAClientFromBeingRemoved(t *testing.T) {
	b, _ := newBare(t, 1)
	b.env.Level = wire.Newest
	b.ok(&meta.AddToken{Token: meta.Token{Hash: tokenHash(0), Left: 1, Client: true}})
	b.ok(&meta.AddNode{Name: "web", TokenHash: tokenHash(0), PublicKey: []byte{2}})
	for range meta.MaxTouched {
		if _, err := b.do(&meta.OpenSession{Node: 2}); err != nil {
			wantKind(t, err, honeyant.NotPermitted)
			break
		}
	}
	b.ok(&meta.OpenSession{Node: 1})
	b.ok(&meta.CloseSession{Session: 1})
	b.ok(&meta.OpenSession{Node: 2})
	b.ok(&meta.RemoveNode{ID: 2})
}

func TestTokensCannotKeepAMachineFromBeingRemoved(t *testing.T) {
	b, _ := newBare(t, 2)
	b.env.Level = wire.Newest
	b.ok(&meta.AddToken{Token: meta.Token{Hash: tokenHash(-1), Left: 1, Maker: 1}})
	// One by one, each would scan all the others.
	all := new(kv.Batch)
	for n := range meta.MaxTouched {
		_, changes, err := meta.Eval(b.db, b.env, &meta.AddToken{Token: meta.Token{Hash: tokenHash(n), Left: 1, Maker: 2}})
		if err != nil {
			t.Fatal(err)
		}
		all.Append(changes)
	}
	if err := b.db.Apply(all); err != nil {
		t.Fatal(err)
	}
	b.ok(&meta.RemoveNode{ID: 2})
	for n := range meta.MaxTouched {
		b.fails(honeyant.NotPermitted, &meta.AddNode{Name: "back", TokenHash: tokenHash(n), PublicKey: []byte{3}})
	}
	if left := b.ok(&meta.ListTokens{}).(*meta.TokensReply).Tokens; len(left) != 1 {
		t.Errorf("%d tokens are listed", len(left))
	}
}
