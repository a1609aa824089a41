package meta

import (
	"errors"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// AddToken stores a join token, by its hash.
type AddToken struct {
	Token Token
}

// Code implements Op.
func (*AddToken) Code() Code { return CodeAddToken }

func (*AddToken) newReply() *Done { return new(Done) }

// Fields implements Op.
func (o *AddToken) Fields(c *wire.Codec) {
	o.Token.Fields(c)
	o.Token.laterFields(c)
}

func (o *AddToken) eval(tx *Tx) (Reply, error) {
	t := o.Token
	if len(t.Hash) != 32 || t.Left == 0 {
		return nil, honeyant.E("meta.AddToken", honeyant.Invalid, t.Name, errors.New("want a SHA-256 and a number of uses"))
	}
	if t.Client && tx.Level < feature.ClientRole {
		return nil, honeyant.E("meta.AddToken", honeyant.Unsupported, "", errNoClients)
	}
	if makerRemoved(tx, &t) {
		return nil, honeyant.E("meta.AddToken", honeyant.NotPermitted, t.Maker.String(), errors.New("not a member"))
	}
	var expired [][]byte
	tx.eachToken(func(old *Token) {
		if old.expired(tx.Now) && len(expired) < 100 {
			expired = append(expired, old.Hash)
		}
	})
	for _, hash := range expired {
		tx.del(record.NameKey(record.TabToken, string(hash)))
	}
	if t.Made == (honeyant.Time{}) {
		t.Made = tx.Now
	}
	tx.store(record.NameKey(record.TabToken, string(t.Hash)), t.record)
	return &Done{}, nil
}

var errNoClients = errors.New("a client needs format level 5; upgrade all machines, and run honeyant upgrade --finish (see honeyant help older-releases)")

// expired reports whether the token has expired. A zero Expires means never.
func (t *Token) expired(now honeyant.Time) bool {
	return t.Expires != (honeyant.Time{}) && !now.Before(t.Expires)
}

// makerRemoved reports whether a token has ended with the machine that made it.
func makerRemoved(tx *Tx, t *Token) bool {
	maker, ok := tx.node(t.Maker)
	return ok && maker.Node.State == honeyant.NodeRemoved
}

// useToken consumes one use of a token, and returns the token.
func (t *Tx) useToken(hash []byte) (Token, error) {
	const op = "meta.useToken"
	var k Token
	if len(hash) != 32 || !t.load(record.NameKey(record.TabToken, string(hash)), k.record) || makerRemoved(t, &k) {
		return Token{}, honeyant.E(op, honeyant.NotPermitted, "", errors.New("unknown, used up or revoked token"))
	}
	if k.expired(t.Now) {
		return Token{}, honeyant.E(op, honeyant.NotPermitted, k.Name, errors.New("the token has expired"))
	}
	if k.Left == UnlimitedUses {
		return k, nil
	}
	if k.Left--; k.Left == 0 {
		t.del(record.NameKey(record.TabToken, string(hash)))
	} else {
		t.store(record.NameKey(record.TabToken, string(hash)), k.record)
	}
	return k, nil
}

// UnlimitedUses is the value of Token.Left for a token without a limit.
const UnlimitedUses = 1<<32 - 1

// Token lets machines join. Only its hash is kept.
type Token struct {
	Hash    []byte // SHA-256
	Name    string // the token's first characters, for display
	Expires honeyant.Time
	Left    uint32 // how many machines may still join with it, or UnlimitedUses
	Made    honeyant.Time
	Client  bool            // it admits clients; of level 5
	Maker   honeyant.NodeID // the machine that asked for it, or 0 if unknown; of level 5

	rest string // see wire.Codec.Keep
}

// Fields encodes or decodes.
func (t *Token) Fields(c *wire.Codec) {
	c.Bytes(&t.Hash, 32)
	c.String(&t.Name, 64)
	wire.Time(c, &t.Expires)
	wire.Uint(c, &t.Left)
	wire.Time(c, &t.Made)
}

// laterFields stand apart, since a list of tokens has them behind its end.
func (t *Token) laterFields(c *wire.Codec) {
	if c.Since(feature.ClientRole) {
		c.Bool(&t.Client)
	}
	if c.Since(feature.TokenMakers) {
		wire.Uint(c, &t.Maker)
	}
}

func (t *Token) record(c *wire.Codec) {
	t.Fields(c)
	t.laterFields(c)
	c.Keep(&t.rest)
}
