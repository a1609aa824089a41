//go:build linux && !desk

package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/deploy"
)

// The rig's board checks nothing, as with a runner of 0.6.0.
func TestServiceWithBadSettingsIsNotMovedFromAnOlderRunner(t *testing.T) {
	const server = "#!/bin/sh\n[ $1 = --version ] && exec echo v=7.0.1\necho '*** FATAL CONFIG FILE ERROR: maxmemmory'\nexit 1\n"
	r, bin := newServiceRig(t), t.TempDir()
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
	root := newRoot()
	dir, unknown := root.PersistentFlags().GetString("dir")
	def, _ := json.Marshal(spec.Service{Path: "/db", Recipe: "redis", UID: uint32(os.Geteuid())})
	err := errors.Join(unknown, os.WriteFile(bin+"/redis-server", []byte(server), 0o755),
		os.Mkdir(r.mount+"/db", 0o700), os.WriteFile(r.mount+"/db/redis.conf", nil, 0o600),
		spec.AllowedRoles{Services: true}.Save(dir), r.colony.Put(t.Context(), spec.ServiceKey("/db"), def))
	if err != nil {
		t.Fatal(err)
	}
	root.SilenceErrors, root.SilenceUsage = true, true
	root.SetArgs([]string{"service", "rehearse"})
	ctx, cancel := context.WithTimeout(t.Context(), deploy.HandOverDeadline/2)
	defer cancel()
	if err := root.ExecuteContext(ctx); !strings.Contains(fmt.Sprint(err), "maxmemmory") {
		t.Error(err)
	}
}
