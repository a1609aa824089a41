package metaclient

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/lease"
)

var notForClients = strings.Fields(`
	SetPolicy SetQuota SetRetention Reap Retag Repack CloneEntries Follow Recount ReplayLog
	EnableTrash ShowTrash PurgeTrash Undelete Carry IndexTrash SweepTrash MarkRestore
	OpenView AddMembers PublishView DropView SweepViews
	AddNode UpdateNode RemoveNode AddStore UpdateStore AddBucket AddToken RevokeToken ListTokens
	HealBegin HealEnd DropBegin DropEnd ForgetChunk ReportBad SweepChunks ListChunks GetChunk ListIntents
	Bootstrap RaiseIncarnation SkipNumbers AckLosses Counts GetSpace
	MergeExtents MeasureChunks IndexExtents UnmarkWindows FindExtents FindFragments`)

func TestEachOperationIsClassifiedForClients(t *testing.T) {
	for code := range meta.Code(1024) {
		name := code.String()
		allowed := slices.Contains(clientFileOps, code) || slices.Contains(clientOtherOps, code)
		if !strings.HasPrefix(name, "op ") && allowed == slices.Contains(notForClients, name) {
			t.Errorf("may a client run %s? List it either in server_clients.go or in notForClients", name)
		}
	}
}

func TestEachMethodIsClassifiedForClients(t *testing.T) {
	for m := range rpc.Method(256) {
		_, err := new(server).serve(t.Context(), new(meta.Leader), 1, new(lease.Grant), m, nil)
		if !errors.Is(err, honeyant.Unsupported) && !slices.Contains(clientMethods, m) {
			t.Errorf("may a client call method %d? List it in clientMethods, or exempt it here", m)
		}
	}
}
