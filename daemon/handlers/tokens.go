package handlers

import (
	"context"
	"crypto/sha256"
	"errors"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/meta"
)

// tokenCommands manage the tokens with which machines join. They run on the leader.
type tokenCommands struct {
	pin     [sha256.Size]byte // of the authority
	direct  meta.Doer         // this node's own leader
	address func() string
}

func (tc *tokenCommands) createToken(ctx context.Context, req api.TokenRequest) (api.Join, error) {
	life := time.Duration(req.TTLSeconds * float64(time.Second))
	token, _, err := cluster.CreateToken(ctx, tc.direct, tc.pin, cluster.TokenOptions{Life: life, Uses: req.Uses, Client: req.Client, Maker: callerOf(ctx)})
	if err != nil {
		return api.Join{}, err
	}
	// Any member can be asked; the leader is one that is up for certain.
	return api.Join{Address: tc.address(), Token: token.String()}, nil
}

func (tc *tokenCommands) listTokens(ctx context.Context, _ api.None) ([]api.TokenStatus, error) {
	r, err := meta.Do(ctx, tc.direct, &meta.ListTokens{})
	if err != nil {
		return nil, err
	}
	list := []api.TokenStatus{}
	for _, t := range r.Tokens {
		one := api.TokenStatus{Name: t.Name, Client: t.Client, Expires: t.Expires.Std(), Expired: t.Expires.Std().Before(time.Now()), UsesLeft: t.Left, Unlimited: t.Left == cluster.Unlimited}
		if t.Maker != 0 {
			one.Maker = t.Maker.String()
		}
		list = append(list, one)
	}
	return list, nil
}

func (tc *tokenCommands) revokeToken(ctx context.Context, req api.RevokeRequest) (api.None, error) {
	op := &meta.RevokeToken{Name: strings.TrimSpace(req.Token)}
	if t, err := cluster.ParseToken(req.Token); err == nil {
		op = &meta.RevokeToken{Hash: t.Hash()}
	}
	_, err := meta.Do(ctx, tc.direct, op)
	if errors.Is(err, honeyant.NotExist) {
		err = honeyant.E("node.Token", honeyant.NotExist, op.Name, errors.New("no such token; `honeyant token ls` lists them by their first letters"))
	}
	return api.None{}, err
}
