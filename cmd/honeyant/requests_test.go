//go:build linux && !desk

package main

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"os"
	"reflect"
	"strings"
	"sync"
	"testing"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/daemon"
	"github.com/honeyant/honeyant/daemon/exports"
	"github.com/honeyant/honeyant/daemon/handlers"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/filesystem/trash"
	"github.com/honeyant/honeyant/internal/endpoint"
)

// request is a call with its arguments.
type request struct {
	method string
	params any
}

func asks[P, R any](method endpoint.Method[P, R], params P) request {
	return request{string(method), params}
}

// requestsOf runs a command against a daemon that fails one method, and returns the calls of it.
func requestsOf(t *testing.T, line string, like request) (sent []any, code int) {
	t.Helper()
	var mu sync.Mutex
	methods := api.Methods{like.method: func(_ context.Context, raw json.RawMessage) (any, error) {
		params := reflect.New(reflect.TypeOf(like.params))
		err := json.Unmarshal(raw, params.Interface())
		mu.Lock()
		defer mu.Unlock()
		sent = append(sent, params.Elem().Interface())
		return nil, errors.Join(err, errors.New("the disk has failed"))
	}}
	for _, question := range []string{string(api.MountsMethod), string(handlers.WritersLsMethod), string(api.ServiceLsMethod)} {
		methods[question] = func(context.Context, json.RawMessage) (any, error) { return nil, nil }
	}
	s, err := api.Listen(alone(t), methods, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	defer func(was *os.File) { os.Stdin = was }(os.Stdin)
	if os.Stdin, err = os.Open(os.DevNull); err != nil {
		t.Fatal(err)
	}
	defer os.Stdin.Close()
	_, code = output(t, strings.Fields(line)...)
	mu.Lock()
	defer mu.Unlock()
	return sent, code
}

func TestACommandAsksForExactlyWhatWasTyped(t *testing.T) {
	const dir, other = "/no-colony/photos", "/no-colony/rescued"
	for line, want := range map[string]request{
		"node drain n3 --yes":          asks(api.NodeDrainMethod, api.DrainRequest{Node: "n3"}),
		"node drain n3 --undo":         asks(api.NodeDrainMethod, api.DrainRequest{Node: "n3", Undo: true}),
		"node remove n3 --yes":         asks(api.NodeRemoveMethod, api.RemoveRequest{Node: "n3"}),
		"node remove n3 --yes --force": asks(api.NodeRemoveMethod, api.RemoveRequest{Node: "n3", Force: true}),
		"store rm s2":                  asks(api.StoreRmMethod, api.StoreRequest{Store: "s2"}),

		"token create": asks(api.TokenCreateMethod, api.TokenRequest{TTLSeconds: 24 * 3600}),
		"token create --ttl 1h --uses 2 --client": asks(api.TokenCreateMethod, api.TokenRequest{TTLSeconds: 3600, Uses: 2, Client: true}),
		"token revoke hat1-abcd":                  asks(api.TokenRevokeMethod, api.RevokeRequest{Token: "hat1-abcd"}),

		"snapshot rm monday --yes":                 asks(snapshot.RmMethod, snapshot.Request{Name: "monday"}),
		"restore " + dir + "@monday":               asks(snapshot.RestoreMethod, snapshot.Wanted{Path: dir, Name: "monday"}),
		"restore " + dir + "@monday --yes":         asks(snapshot.RestoreMethod, snapshot.Wanted{Path: dir, Name: "monday", Replace: true}),
		"restore " + dir + "@monday --to " + other: asks(snapshot.RestoreMethod, snapshot.Wanted{Path: dir, Name: "monday", To: other}),

		"restore " + dir: asks(handlers.TrashRestoreStartMethod, handlers.TrashJobRequest{Wanted: trash.Wanted{Path: dir}}),
		"trash restore " + dir + " --to " + other: asks(handlers.TrashRestoreStartMethod, handlers.TrashJobRequest{Wanted: trash.Wanted{Path: dir, To: other}}),
		"trash empty " + dir + " --yes":           asks(handlers.TrashEmptyStartMethod, handlers.TrashJobRequest{Wanted: trash.Wanted{Path: dir}}),

		"owner take " + dir + " --holder db":         asks(api.OwnerTakeMethod, api.OwnerRequest{Path: dir, Holder: "db"}),
		"owner take " + dir + " --holder db --force": asks(api.OwnerTakeMethod, api.OwnerRequest{Path: dir, Holder: "db", Force: true}),
		"owner release " + dir + " --epoch 7":        asks(api.OwnerReleaseMethod, api.OwnerRequest{Path: dir, Epoch: 7}),
		"owner rm " + dir:                            asks(api.OwnerRmMethod, api.OwnerRequest{Path: dir}),

		"export rm " + dir:            asks(api.ExportRmMethod, api.Export{Path: dir}),
		"export rm " + dir + " --smb": asks(api.ExportRmMethod, api.Export{Path: dir, Protocol: exports.SMB}),
		"export rm " + dir + " --nfs": asks(api.ExportRmMethod, api.Export{Path: dir, Protocol: exports.NFS}),
		"volume unlink " + dir:        asks(api.VolumeUnlinkMethod, api.LinkRequest{Path: dir}),
		"umount " + dir:               asks(daemon.UmountMethod, daemon.MountRequest{Path: dir}),

		"fsck --give-up " + dir + " --yes": asks(api.FsckReleaseMethod, api.ReleaseRequest{Path: dir}),
	} {
		t.Run(line, func(t *testing.T) {
			sent, code := requestsOf(t, line, want)
			if !reflect.DeepEqual(sent, []any{want.params}) || code != command.Failed {
				t.Errorf("%s got %+v, want %+v; its failure gave the exit code %d", want.method, sent, want.params, code)
			}
		})
	}
}
