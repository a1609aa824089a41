package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/dist"
	"github.com/honeyant/honeyant/gateway"
	"github.com/honeyant/honeyant/gateway/control"
	"github.com/honeyant/honeyant/gateway/graceful"
	"github.com/honeyant/honeyant/gateway/server"
	"github.com/honeyant/honeyant/internal/inflight"
	"github.com/honeyant/honeyant/internal/logcode"
	"github.com/honeyant/honeyant/internal/version"
)

// sourceFlags say where the configuration comes from.
type sourceFlags struct {
	server.Source
	user []string
}

func (s *sourceFlags) add(c *cobra.Command) {
	f := c.Flags()
	f.StringVarP(&s.File, "config", "c", "", "a Caddyfile, or Caddy's JSON if the name ends in .json")
	f.StringVar(&s.Adapter, "adapter", "", "a Caddy configuration adapter, if the file is something else")
	f.StringSliceVar(&s.Site, "site", nil, "host name to serve, or :8080 for plain HTTP on a port; may be repeated")
	f.StringVar(&s.Root, "root", "", "directory to serve")
	f.StringVar(&s.PHP, "php", "", "directory of a PHP application, such as WordPress, which the machine's PHP-FPM runs")
	f.StringSliceVar(&s.To, "to", nil, "origin to pass requests to, such as http://127.0.0.1:8080; may be repeated")
	f.StringVar(&s.Follow, "follow", "", "pass requests to wherever honeyant run runs a service: its directory and port, such as /srv/colony/app:8080")
	f.StringVar(&s.Dav, "dav", "", "directory that people open as a network drive (WebDAV), such as /srv/colony/files")
	f.StringVar(&s.S3, "s3", "", "directory whose directories are S3 buckets; can share a site with --dav")
	f.StringVar(&s.SFTP, "sftp", "", "directory to serve over SFTP; needs no --site")
	f.StringVar(&s.SFTPListen, "sftp-listen", "", "address for SFTP (default :2022)")
	f.StringSliceVar(&s.user, "user", nil, "who may log in there; a name without a password or key gets one now; may be repeated")
	f.StringVar(&s.Users, "users", "", "file of names and password hashes (default "+usersFile("")+")")
	f.StringVar(&s.Anonymous, "anonymous", "", "what people may do there without a password: read or write (default nothing)")
	f.StringVar(&s.Dashboard, "dashboard", "", "the daemon's socket for the drive's /.dashboard/, or off (default "+gateway.DefaultSocket+")")
	f.StringVar(&s.Terminal, "terminal", "", "add a terminal to the dashboard, with the shell of this system user")
	f.StringSliceVar(&s.Admins, "admin", nil, "like --user, and may open the dashboard and its terminal")
	f.StringSliceVar(&s.Expose, "expose", nil, "also serve snapshots, or what symlinks reach outside the directory: snapshots, symlinks; php lets --root serve PHP source; others serves the directories of drives, PHP sites and services, and lets a drive have PHP files")
	command.DefinePrivate(f, &s.Private)
	f.BoolVar(&s.Internal, "internal", false, "certificates of an authority made here instead of ACME, for tests and private networks")
	command.DefineSiteFlags(f, &s.SiteOptions)
}

func newRun(o *options) *cobra.Command {
	var source sourceFlags
	opts := server.Options{}
	c := &cobra.Command{
		Use: "run", Short: "Serve a directory, a site or an application", Args: cobra.NoArgs,
		Long: "Serves until it is stopped or a successor takes over. SIGTERM and SIGINT drain and stop, a second one stops at once,\n" +
			"SIGHUP reloads the configuration, SIGUSR2 upgrades, SIGUSR1 and SIGQUIT write all goroutines to the log and go on.\nListening sockets passed by systemd are used.",
		Example: "  honeyant gateway run --site example.org --root /www\n  honeyant gateway run --site files.example.org --dav /srv/colony/files --user anna\n  honeyant gateway run --site s3.example.org --s3 /srv/colony/files --user anna\n  honeyant gateway run --sftp /srv/colony/files --user anna\n  honeyant gateway run --site example.org --to http://127.0.0.1:8080\n  honeyant gateway run --config /etc/honeyant/Caddyfile",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := source.Validate(); err != nil {
				return command.Usage(err)
			}
			// A unit that serves other names too must still start.
			if err := source.CheckNames(); err != nil && len(source.Site) == 1 && source.SFTP == "" {
				return command.Usage(err)
			}
			if err := source.invite(); err != nil {
				return err
			}
			if err := graceful.KeepNotify(); err != nil {
				return err
			}
			program, err := os.Executable()
			if err != nil {
				return err
			}
			log := slog.New(slog.NewJSONHandler(os.Stderr, nil))
			opts.Source, opts.Control, opts.Version, opts.Log = source.Source, control.Dir(o.control), version.Text(), log
			if opts.Colony == "" && source.File == dist.GatewayConfig {
				opts.Colony = cmp.Or(os.Getenv("HONEYANT_DIR"), dist.NodeDir)
			}
			if opts.Colony != "" {
				opts.Colony, _ = filepath.Abs(opts.Colony) // without a working directory no daemon answers
			}
			opts.Program, opts.Args = program, os.Args[1:]
			opts.Ledger = inflight.New(server.Base())
			opts.Opened = func(addresses []string) {
				if len(addresses) > 0 {
					fmt.Println("Open " + strings.Join(addresses, " or "))
				}
			}
			ctx, cancel := signal.NotifyContext(context.WithoutCancel(cmd.Context()), os.Interrupt, unix.SIGTERM)
			defer cancel()
			stopSignals := watchSignals(ctx, o, log)
			defer stopSignals()
			return server.Run(ctx, opts)
		},
	}
	source.add(c)
	c.Flags().StringVar(&opts.Colony, "colony", "", "directory of a node: report to it, and serve its colony's sites if it allows them (default "+dist.NodeDir+" with --config "+dist.GatewayConfig+")")
	command.DurationVar(c.Flags(), &opts.Drain, "drain", inflight.Defaults().Drain, "how long running requests may take at a stop or upgrade")
	command.DurationVar(c.Flags(), &opts.Takeover, "takeover", 30*time.Second, "how long a successor may take until it serves")
	command.DurationVar(c.Flags(), &opts.Announce, "announce", 300*time.Millisecond, "how long connections are told before they are closed")
	return c
}

// watchSignals reacts to the signals that do not stop the process, and to the second one that does.
// It asks over the control socket, as anybody else would.
func watchSignals(ctx context.Context, o *options, log *slog.Logger) (stop func()) {
	signals := make(chan os.Signal, 4)
	signal.Notify(signals, unix.SIGHUP, unix.SIGUSR1, unix.SIGUSR2, unix.SIGQUIT)
	second := make(chan os.Signal, 2)
	ended, quit := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		stopping := ctx.Done()
		for {
			select {
			case <-quit:
				return
			case <-stopping:
				stopping = nil
				signal.Notify(second, os.Interrupt, unix.SIGTERM)
			case s := <-second:
				log.Warn("stopped at once, without draining", "code", logcode.Drain, "signal", s.String())
				os.Exit(command.Failed)
			case s := <-signals:
				if err := react(ctx, s, o); err != nil {
					log.Error("signal", "code", logcode.ControlFailed, "signal", s.String(), "error", err.Error())
				}
			}
		}
	}()
	return func() {
		signal.Stop(signals)
		signal.Stop(second)
		close(quit)
		<-ended
	}
}

func react(ctx context.Context, s os.Signal, o *options) error {
	const limit = time.Minute
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	switch s {
	case unix.SIGHUP:
		_, err := o.client().Reload(ctx)
		return err
	case unix.SIGUSR2:
		_, err := o.client().Upgrade(ctx, "")
		return err
	}
	text, err := control.Stack(0)
	_, writeErr := os.Stderr.WriteString(text)
	return errors.Join(err, writeErr)
}
