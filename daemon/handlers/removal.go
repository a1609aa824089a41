package handlers

import (
	"context"
	"fmt"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon/buckets"
	"github.com/honeyant/honeyant/daemon/registrar"
	"github.com/honeyant/honeyant/daemon/setup"
	"github.com/honeyant/honeyant/internal/human"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/setting"
)

// removal is `node remove` with its report. It runs on the leader.
type removal struct {
	direct   meta.Doer // this node's own leader
	nodes    *nodeCommands
	setups   *setup.Safe
	registry *registrar.Store
}

func (rm *removal) remove(ctx context.Context, req api.RemoveRequest) (api.RemoveReply, error) {
	r := api.RemoveReply{Revoked: []string{}}
	one, m, err := rm.nodes.roster.find(req.Node)
	if err != nil {
		return r, err
	}
	tokens, err := meta.Do(ctx, rm.direct, &meta.ListTokens{})
	if err != nil {
		return r, err
	}
	if _, err := rm.nodes.removeNode(ctx, req); err != nil {
		return r, err
	}
	for _, t := range tokens.Tokens {
		if t.Maker == one.ID {
			r.Revoked = append(r.Revoked, t.Name)
		}
	}
	if len(tokens.Tokens) > len(r.Revoked) {
		advise(&r, "Revoke the other join tokens that it may know, such as the one that it joined with.", "honeyant token ls")
	}
	advise(&r, "Remove the machines that you do not know.", "honeyant node ls")
	advise(&r, "Replace the secrets in the colony's files, such as a gateway's TLS and SFTP keys in .honeyant, and those on its own disk.", "")
	if !one.Client {
		rm.adviseOnBuckets(ctx, &r)
		rm.adviseOnUsers(ctx, &r, m)
		rm.adviseOnRegistry(ctx, &r)
		adviseOnKeys(&r, one)
	}
	return r, nil
}

func advise(r *api.RemoveReply, what, command string) {
	r.Replace = append(r.Replace, api.Step{What: what, Command: command})
}

// adviseOnBuckets assumes that there are some if it cannot tell: the removal is done already.
func (rm *removal) adviseOnBuckets(ctx context.Context, r *api.RemoveReply) {
	if stores, err := buckets.Load(ctx, rm.direct); err != nil || len(stores) > 0 {
		advise(r, "Give each bucket a new access key with `honeyant store add`, and delete the old one at the provider. "+
			"The key that encrypts its objects cannot be changed.", "honeyant store ls")
	}
	if links, err := setting.LoadJSON[map[string]struct{}](ctx, rm.direct, buckets.LinksSetting); err != nil || len(links) > 0 {
		advise(r, "Give each linked bucket a new access key with `honeyant volume link`, and delete the old one at the provider.", "")
	}
}

func (rm *removal) adviseOnUsers(ctx context.Context, r *api.RemoveReply, m *honeyant.Map) {
	var gateways []string
	for _, one := range m.Nodes {
		// It fails for a machine that serves nothing.
		if s, err := rm.setups.Names(ctx, setup.Machine{ID: one.ID.String()}); err == nil && s.HasUsers() {
			gateways = append(gateways, human.Machine(one.ID.String(), one.Name))
		}
	}
	if len(gateways) > 0 {
		advise(r, fmt.Sprintf("Replace the passwords and S3 keys of the gateway's users on %s.", strings.Join(gateways, ", ")), "")
	}
}

func (rm *removal) adviseOnRegistry(ctx context.Context, r *api.RemoveReply) {
	for _, k := range rm.registry.Kinds(ctx) {
		if k.Secret != "" {
			advise(r, fmt.Sprintf("It could read %s. %s", k.Secret, k.Remedy), k.Command)
		}
	}
}

// adviseOnKeys cannot tell a former voter: one that is out for long has lost its role.
func adviseOnKeys(r *api.RemoveReply, one honeyant.Node) {
	has := "If it ever kept the metadata, it has"
	if one.Role != honeyant.RoleNone || one.Far {
		has = "It kept the metadata, so it has"
	}
	advise(r, has+" the URLs of the alert channels, the recovery key and the authority's key. "+
		"Replace the URLs. The two keys cannot be changed: found a new colony, and copy the files there.", "")
}
