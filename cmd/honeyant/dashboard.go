//go:build linux && !desk

package main

import (
	"crypto/rand"
	"fmt"
	"net"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/internal/webui"
)

func newDashboard(o *options) *cobra.Command {
	var listen string
	var open bool
	c := &cobra.Command{
		Use: "dashboard", Short: "Open a status page in a browser", Args: cobra.NoArgs,
		Long: "Serves a live, read-only page with status, alerts, jobs and snapshots until you press " +
			"Ctrl-C. The page needs the token in the printed address and listens on this machine only. " +
			"Use ssh -L to reach it from elsewhere.",
		Example: "  honeyant dashboard\n  honeyant dashboard --open\n  ssh -t -L 7270:127.0.0.1:7270 root@203.0.113.5 honeyant dashboard    # from your own machine; then open the printed address there",
		RunE: func(cmd *cobra.Command, _ []string) error {
			ln, err := listenHere(listen)
			if err != nil {
				return err
			}
			defer ln.Close()
			if err := o.client().Ping(cmd.Context()); err != nil {
				return err
			}
			d := &webui.Server{Ask: o.client().Call, Token: rand.Text(), Place: rand.Text()}
			url := fmt.Sprintf("http://%s/?token=%s", ln.Addr(), d.Token)
			if o.json {
				err = command.PrintJSON(os.Stdout, map[string]string{"url": url})
			} else {
				_, port, _ := net.SplitHostPort(ln.Addr().String())
				fmt.Printf("Open %s\nFrom another machine, first run: ssh -L %s:%s %s\nPress Ctrl-C to stop.\n", url, port, ln.Addr(), thisHost())
			}
			if err != nil {
				return err
			}
			if open {
				file, err := webui.OpenBrowser(url)
				defer os.Remove(file)
				if err != nil {
					return err
				}
			}
			return d.Serve(cmd.Context(), ln)
		},
	}
	c.Flags().StringVar(&listen, "listen", "127.0.0.1:7270", "loopback address and port (port 0: any free port)")
	c.Flags().BoolVar(&open, "open", false, "open the page in this machine's browser")
	return c
}

// listenHere listens where only this machine can connect.
func listenHere(address string) (net.Listener, error) {
	at, err := net.ResolveTCPAddr("tcp", address)
	if err != nil {
		return nil, command.Usagef("--listen: %v", err)
	}
	if !at.IP.IsLoopback() {
		return nil, command.Usagef("--listen %s: the dashboard listens on loopback only; use 127.0.0.1:%d, and from elsewhere ssh -L %[2]d:127.0.0.1:%[2]d %s", address, at.Port, thisHost())
	}
	ln, err := net.ListenTCP("tcp", at)
	if err != nil {
		return nil, fmt.Errorf("%w; --listen 127.0.0.1:0 takes a port that is free", err)
	}
	return ln, nil
}

// thisHost returns how this machine was reached by ssh, or else its name.
func thisHost() string {
	if ssh := strings.Fields(os.Getenv("SSH_CONNECTION")); len(ssh) == 4 { // client, its port, server, its port
		return ssh[2]
	}
	name, _ := os.Hostname()
	return name
}
