// Command honeyant-csi gives Kubernetes the volumes of a colony. It is a program of its own, so
// that the daemon needs neither gRPC nor the memory for it.
//
// Exit codes: 0 stopped by a signal, 1 failed, 2 wrong usage.
package main

import (
	"log/slog"
	"os"
	"path/filepath"
	"sync"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/volumes"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/provision/csi"
	"github.com/honeyant/honeyant/provision/drain"
	"github.com/honeyant/honeyant/provision/kubeapi"
)

func main() { program().Main() }

func program() command.Program {
	return command.Program{Name: "honeyant-csi", Root: newRoot, Code: func(error) int { return command.Failed }}
}

func newRoot() *cobra.Command {
	var dir, mount, socket string
	name, _ := os.Hostname() // without one, --node is needed
	log := slog.New(slog.NewTextHandler(os.Stderr, nil))
	driver := func() *csi.Driver { return csi.New(name, filepath.Clean(mount), api.NewClient(dir)) }
	root := &cobra.Command{
		Use: "honeyant-csi", Short: "Give Kubernetes the volumes of a colony",
		Long: "The manifests of a release run these commands as pods. See: honeyant help kubernetes",
		PersistentPreRunE: func(*cobra.Command, []string) error {
			if !filepath.IsAbs(mount) {
				return command.Usagef("--mount needs an absolute path, such as /srv/colony")
			}
			return nil
		},
	}
	root.PersistentFlags().StringVar(&dir, "dir", "/var/lib/honeyant", "directory of this machine's daemon")
	root.PersistentFlags().StringVar(&mount, "mount", "/srv/colony", "where the daemon has mounted the colony")

	node := &cobra.Command{
		Use: "node", Short: "Serve CSI on this machine, and register with its kubelet", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if name == "" {
				return command.Usagef("--node needs this machine's name in Kubernetes")
			}
			return driver().Serve(cmd.Context(), socket, log)
		},
	}
	node.Flags().StringVar(&socket, "socket", "/var/lib/kubelet/plugins_registry/honeyant.sock", "where to listen")
	node.Flags().StringVar(&name, "node", name, "this machine's name in Kubernetes")

	root.AddCommand(node, &cobra.Command{
		Use: "controller", Short: "Manage the volumes and snapshots of a cluster, and the drains of its nodes", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			kubernetes, err := kubeapi.InCluster()
			if err != nil {
				return command.Usage(err)
			}
			daemon := api.NewClient(dir)
			claims := &csi.KubeController{API: kubernetes, Name: csi.Name, Driver: driver(), Volumes: volumes.New(mount, daemon), Log: log}
			drains := &drain.Controller{API: kubernetes, Call: daemon.Call, Log: log}
			var both sync.WaitGroup
			both.Go(func() { claims.Run(cmd.Context()) })
			both.Go(func() { drains.Run(cmd.Context()) })
			both.Wait()
			return nil
		},
	}, &cobra.Command{
		Use: "guard", Short: "Do nothing; a drain waits until this pod may be evicted", Args: cobra.NoArgs,
		Run: func(cmd *cobra.Command, _ []string) { <-cmd.Context().Done() },
	})
	return root
}
