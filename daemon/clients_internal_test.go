package daemon

import (
	"errors"
	"maps"
	"os"
	"regexp"
	"slices"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/cluster/consistency"
	"github.com/honeyant/honeyant/daemon/handlers"
	"github.com/honeyant/honeyant/internal/rpc"
)

// declared returns the first group of each match in a source file.
func declared(t *testing.T, file, pattern string) (all []string) {
	source, err := os.ReadFile(file)
	for _, match := range regexp.MustCompile(pattern).FindAllSubmatch(source, -1) {
		all = append(all, string(match[1]))
	}
	if len(all) == 0 {
		t.Fatalf("nothing in %s matches %s: %v", file, pattern, err)
	}
	return all
}

func TestEachProtocolIsClassifiedForClients(t *testing.T) {
	notForClients := []rpc.Proto{rpc.ProtoRaft, rpc.ProtoMirror, rpc.ProtoCache, rpc.ProtoBench, rpc.ProtoRemote}
	for _, name := range declared(t, "../internal/rpc/network.go", `Proto = "(.+?)"`) {
		if p := rpc.Proto(name); slices.Contains(clientProtocols, p) == slices.Contains(notForClients, p) {
			t.Errorf("may a client speak %s? List it either in clientProtocols or in notForClients", p)
		}
	}
}

func TestEachControlCallIsClassifiedForClients(t *testing.T) {
	notForClients := []rpc.Method{cluster.MethodMap, cluster.MethodJoin, cluster.MethodVault, methodParting, methodExports, methodVerify,
		handlers.MethodRegistryChanged, handlers.MethodWriters, consistency.Method}
	all := slices.Collect(maps.Keys(builder{Node: new(Node)}.controlMethods()))
	for i, name := range declared(t, "../cluster/message.go", `(?m)^\t(Method\w+)`) {
		if name != "MethodFree" {
			all = append(all, cluster.MethodBeat+rpc.Method(i))
		}
	}
	for _, m := range all {
		if slices.Contains(clientControls, m) == slices.Contains(notForClients, m) {
			t.Errorf("may a client call method %d? List it either in clientControls or in notForClients", m)
		}
	}
}

func TestUnknownAndRemovedCallersCountAsClients(t *testing.T) {
	m := &honeyant.Map{Nodes: []honeyant.Node{{ID: 1, Client: true}, {ID: 2, State: honeyant.NodeRemoved}}}
	serve := confineControls(func() *honeyant.Map { return m }, nil)
	for caller := range honeyant.NodeID(4) {
		_, err := serve(t.Context(), caller, cluster.MethodVault, nil)
		if !errors.Is(err, honeyant.NotPermitted) || speaks(m, caller, rpc.ProtoRaft) {
			t.Errorf("%v has a member's rights: %v", caller, err)
		}
	}
}
