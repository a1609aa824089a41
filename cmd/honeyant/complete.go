//go:build linux && !desk

package main

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/capacity/advice"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/filesystem/snapshot"
)

// completeDeadline bounds a question to the daemon: somebody has pressed the tab key.
const completeDeadline = time.Second

// candidates lists what an argument can be, each perhaps with a tab and what it is.
type candidates func(ctx context.Context, o *options) []string

// complete lets the shell complete names and values, by the paths of commands.
func complete(root *cobra.Command, o *options) {
	for path, list := range map[string]candidates{
		"node show": machineNames, "node drain": machineNames, "node remove": machineNames, "node label": machineNames,
		"alerts plan": machinePlans, "price set": machinePlans, "price": planNames, "worker pause": workerNames, "worker resume": workerNames,
		"snapshot rm": snapshotNames, "site rm": siteNames,
		"app ls": appNames, "app logs": appNames, "app exec": appNames, "app env": appNames, "app publish": appNames, "app restart": appNames, "app rollback": appNames, "app rm": appNames,
		"app copy": appNames, "app job start": appNames, "app job stop": appNames,
		"app settings": appNames,
		"alerts set":   fixed("ntfy=new\tmessages on your phone", "webhook=", "mail=", "ping=", "budget=", "disk=90%", "idle=3d", "traffic="),
	} {
		c, rest, err := root.Find(strings.Fields(path))
		if err != nil || len(rest) > 0 {
			continue
		}
		c.ValidArgsFunction = func(cmd *cobra.Command, _ []string, typed string) ([]string, cobra.ShellCompDirective) {
			ctx, cancel := context.WithTimeout(cmd.Context(), completeDeadline)
			defer cancel()
			found := slices.DeleteFunc(list(ctx, o), func(s string) bool { return !strings.HasPrefix(s, typed) })
			for i := range found {
				found[i] = command.Clean(strings.ReplaceAll(found[i], "\t", "\x00"))
				found[i] = strings.ReplaceAll(found[i], `\x00`, "\t")
			}
			directive := cobra.ShellCompDirectiveNoFileComp
			if len(found) == 1 && strings.HasSuffix(found[0], "=") {
				directive |= cobra.ShellCompDirectiveNoSpace
			}
			return found, directive
		}
	}
	if c, _, err := root.Find([]string{"policy", "set"}); err == nil { // a path first
		words := []string{"copies=auto", "copies=2", "copies=3", "min_copies=auto", "placement=spread", "placement=local", "placement=pinned:", "bucket=", "tier=", "after=30d", "names=sync", "names=lazy", "names=auto"}
		c.ValidArgsFunction = func(_ *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
			if len(args) == 0 {
				return nil, cobra.ShellCompDirectiveFilterDirs
			}
			return words, cobra.ShellCompDirectiveNoFileComp
		}
	}
}

func fixed(words ...string) candidates {
	return func(context.Context, *options) []string { return slices.Clone(words) }
}

func machineNames(ctx context.Context, o *options) (names []string) {
	var s api.Status
	if api.StatusMethod.Query(ctx, o.client().Call, &s) != nil {
		return nil
	}
	for _, n := range s.Nodes {
		names = append(names, n.ID+"\t"+n.Name+", "+n.State)
	}
	return names
}

func machinePlans(ctx context.Context, o *options) (names []string) {
	names = []string{"all="}
	for _, n := range machineNames(ctx, o) {
		id, _, _ := strings.Cut(n, "\t")
		names = append(names, id+"=")
	}
	return names
}

func planNames(context.Context, *options) (names []string) {
	table, err := advice.Builtin()
	if err != nil {
		return nil
	}
	for _, offer := range table.Offers {
		names = append(names, offer.Name()+"\t"+offer.Monthly.String())
	}
	return names
}

func workerNames(ctx context.Context, o *options) (names []string) {
	var list []api.WorkerStatus
	_ = api.WorkerLsMethod.Query(ctx, o.client().Call, &list) // without an answer there is nothing to complete
	for _, w := range list {
		names = append(names, w.Name+"\t"+w.State)
	}
	return names
}

func snapshotNames(ctx context.Context, o *options) (names []string) {
	var list []snapshot.Snapshot
	_ = snapshot.LsMethod.Query(ctx, o.client().Call, &list) // as above
	for _, s := range list {
		names = append(names, s.Name+"\t"+s.Path)
	}
	return names
}
