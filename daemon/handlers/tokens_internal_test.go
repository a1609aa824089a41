package handlers

import (
	"slices"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
)

func TestTokenIsListedUntilRevoked(t *testing.T) {
	withRig(t, func(r *rig) {
		tc := &tokenCommands{direct: r.direct, address: func() string { return "here:1" }}
		listed := func() bool {
			list, err := tc.listTokens(r.ctx, api.None{})
			r.ok(list, err)
			return slices.ContainsFunc(list, func(s api.TokenStatus) bool { return s.UsesLeft == 7 && !s.Expired })
		}
		join, err := tc.createToken(r.ctx, api.TokenRequest{Uses: 7})
		if err != nil || join.Address != "here:1" || !listed() {
			r.t.Fatalf("got %+v, %v", join, err)
		}
		revoke, req := api.Typed(tc.revokeToken), map[string]string{"token": join.Token}
		if err := Call(r.ctx, revoke, req, nil); err != nil || listed() {
			r.t.Errorf("it is not revoked: %v", err)
		}
		wantError(r.t, Call(r.ctx, revoke, req, nil), honeyant.NotExist, "no such token")
	})
}
