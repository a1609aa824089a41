//go:build linux && !desk

package main

import (
	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/cmd/internal/command"
)

// onDesk says that this program cannot run a node.
const onDesk = false

func addCommands(root *cobra.Command, o *options) {
	cobra.EnableCommandSorting = false // before explainOutage lists any
	bench := newBench(o)
	bench.AddCommand(newBenchReport(o), newBenchCompare(o), newBenchHistory(o))
	command.AddGroups(root,
		command.Group{Title: firstGroup, Commands: []*cobra.Command{newUp(o), explainOutage(newDeploy(o)), newStatus(o), explainOutage(newApp(o)), newRestore(o)}},
		command.Group{Title: "Sites, drives and services", Commands: []*cobra.Command{explainOutage(newSite(o)), explainOutage(newUser(o)), explainOutage(newShare(o)), explainOutage(newService(o)), explainOutage(newWalls(o)), newGateway(o), newRun(o)}},
		command.Group{Title: "Files", Commands: []*cobra.Command{newCp(o), newSnapshot(o), newTrash(o), newQuota(o), newOwner(o), newPolicy(o), newExport(o)}},
		command.Group{Title: "Monitor", Commands: []*cobra.Command{newDashboard(o), newAlerts(o), newEvents(o), newDu(o), newWhy(o), newFsck(o), newLosses(o), newScrub(o)}},
		command.Group{Title: "Machines", Commands: []*cobra.Command{newNode(o), newDaemon(o), newPatience(o), newUpgrade(o), newDown(o), newToken(o), newKey(o)}},
		command.Group{Title: "Set up by hand", Commands: []*cobra.Command{newDoctor(o), newInit(o), newJoin(o), newServe(o), newMount(o), newUmount(o)}},
		command.Group{Title: "Storage", Commands: []*cobra.Command{newStore(o), newVolume(o), newBackup(o), newCache(o), newWorker(o)}},
		command.Group{Title: "Measure and pay", Commands: []*cobra.Command{bench, newPrice(o), newPlan(o), newVM(o)}},
		command.Group{Title: "More", Commands: []*cobra.Command{newDemo(o), command.NewVersion("honeyant", "honeyant", &o.json)}},
	)
	root.AddCommand(newHold(o), newContainer(o), newStandIn(o), newEcho(), newInstallRelease(o), newResumeChange(o), newConvert(o), newGuard(), newStartRecipe(), newRunJob(o), newInEnvelope(), newInBuild(), newDatabaseStep(), newStartService(), explainOutage(newReceive(o)), newProbe(), newPackages(o), newRefresh())
	price, _, _ := root.Find([]string{"price"})
	price.AddCommand(priceSet(o))
	complete(root, o)
}
