package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/gateway/control"
	"github.com/honeyant/honeyant/gateway/graceful"
	"github.com/honeyant/honeyant/gateway/selftest"
	"github.com/honeyant/honeyant/internal/host/socket"
)

// selftestFlags are what selftest asks.
type selftestFlags struct {
	against, origin, print, start string
	full                          bool
	only                          []int
}

func newSelftest(o *options) *cobra.Command {
	var flags selftestFlags
	c := &cobra.Command{
		Use: "selftest", Short: "Test the gateway, or any proxy, with common faults", Args: cobra.NoArgs,
		Long: "Plays broken origins, bad clients and ordinary applications through a proxy, and reports " +
			"whether each case ended correctly and in time. By default it starts its own gateway with short deadlines.\n\n" +
			"To test a running proxy, combine --against with --print-config. Add the printed routes to " +
			"the proxy and reload it; the test starts as soon as they work. Cases whose route is missing are skipped.\n\n" +
			"Exits with 1 if any case fails.",
		Example: "  honeyant gateway selftest\n  honeyant gateway selftest --only 2,3,22\n" +
			"  honeyant gateway selftest --print-config haproxy --start 'haproxy -f {}'\n" +
			"  honeyant gateway selftest --print-config nginx --against https://localhost",
		RunE: func(cmd *cobra.Command, _ []string) error {
			for _, n := range flags.only {
				if n < 1 || n > len(selftest.Faults()) {
					return command.Usagef("--only %d: the faults are numbered from 1 to %d", n, len(selftest.Faults()))
				}
			}
			return runSelftest(cmd.Context(), o, flags)
		},
	}
	f := c.Flags()
	f.StringVar(&flags.against, "against", "", "URL of the proxy to test, such as https://example.org")
	f.StringVar(&flags.origin, "origin", "127.0.0.1:0", "address and first of six ports for the test origin (0: any free ports)")
	f.StringVar(&flags.print, "print-config", "", "print a configuration for "+strings.Join(selftest.Proxies(), ", ")+" and keep the origin running")
	f.StringVar(&flags.start, "start", "", "with --print-config: shell command that starts the proxy; {} is the configuration file")
	f.BoolVar(&flags.full, "full", false, "expect the default deadlines (up to 75 s) instead of short ones")
	f.IntSliceVar(&flags.only, "only", nil, "run only these cases, by number")
	return c
}

func runSelftest(ctx context.Context, o *options, flags selftestFlags) (err error) {
	host, port, splitErr := net.SplitHostPort(flags.origin)
	first, portErr := strconv.ParseUint(port, 10, 16)
	if splitErr != nil || portErr != nil || net.ParseIP(host) == nil {
		return command.Usagef("--origin %s is not an address; write 127.0.0.1:9100", flags.origin)
	}
	origin, err := selftest.NewOrigin(host, int(first))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, origin.Close()) }()
	limits := selftest.Short()
	if flags.full {
		limits = selftest.Defaults()
	}
	dir, err := os.MkdirTemp("", "honeyant-selftest-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	config := selftest.ConfigOptions{Origin: origin, Limits: limits, Listen: "127.0.0.1:8443", Cert: filepath.Join(dir, "front.pem"), Key: filepath.Join(dir, "front.pem"),
		Authority: filepath.Join(dir, "origin-ca.pem")}
	if err := errors.Join(os.WriteFile(config.Authority, origin.Authority(), 0o644), writeFront(config.Cert)); err != nil {
		return err
	}
	opts := selftest.Options{Origin: origin, Limits: limits, Only: flags.only, Code: logged(ctx, o.client())}
	if flags.print != "" && flags.start == "" {
		text, err := selftest.Config(flags.print, config)
		if err != nil {
			return command.Usagef("--print-config: %v", err)
		}
		if flags.against == "" {
			fmt.Print(text)
			fmt.Fprintln(os.Stderr, "The origin runs until you press Ctrl-C.")
			<-ctx.Done()
			return nil
		}
		opts.Wait = 15 * time.Minute
		fmt.Fprintln(os.Stderr, text+"Add these routes to the proxy and reload it within 15 minutes.")
	}
	if opts.Program, err = os.Executable(); err != nil {
		return err
	}
	if flags.against != "" {
		opts.Front, err = url.Parse(flags.against)
		if err != nil || opts.Front.Host == "" {
			return command.Usagef("--against %s is not an address; write https://example.org", flags.against)
		}
	} else {
		own, startErr := startOwn(ctx, dir, opts.Program, flags, config)
		if startErr != nil {
			return startErr
		}
		defer func() { err = errors.Join(err, own.stop(context.WithoutCancel(ctx))) }()
		opts.Front, opts.Code = own.front, logged(ctx, own.client)
		if flags.start != "" {
			opts.Program = "" // what the gateway has for faults of the process says nothing of another
		}
	}
	if !o.json {
		fmt.Fprintf(os.Stderr, "Playing %d faults at once ...\n", cmp.Or(len(flags.only), len(selftest.Faults())))
	}
	rows, err := selftest.Run(ctx, opts)
	if err != nil {
		return err
	}
	return showSelftest(o, rows)
}

func showSelftest(o *options, rows []selftest.Row) error {
	bad := 0
	var lines [][]string
	for _, r := range rows {
		if r.Verdict == selftest.Wrong || r.Verdict == selftest.Hung {
			bad++
		}
		lines = append(lines, []string{fmt.Sprint(r.Number), r.Title, string(r.Verdict), fmt.Sprintf("%.1f / %.0f", r.Seconds, r.Limit), r.Code, r.Client, r.Origin, r.Note})
	}
	if o.json {
		if err := command.PrintJSON(os.Stdout, rows); err != nil {
			return err
		}
	} else {
		command.PrintWideTable(os.Stdout, []string{"#", "fault", "verdict", "s / limit", "code", "client saw", "origin saw", "note"}, lines,
			"origin saw", "client saw", "s / limit", "code", "note")
		fmt.Printf("\n%d of %d survived.\n", len(rows)-bad-skippedIn(rows), len(rows)-skippedIn(rows))
	}
	if bad > 0 {
		return command.Silent(command.Failed)
	}
	return nil
}

func skippedIn(rows []selftest.Row) (n int) {
	for _, r := range rows {
		if r.Verdict == selftest.Skipped {
			n++
		}
	}
	return n
}

// logged asks the gateway what it logged for the request with a token.
func logged(ctx context.Context, c *control.Client) func(string) string {
	return func(token string) string {
		rows, err := c.Recent(ctx)
		if err != nil {
			return "" // another proxy, or a gateway elsewhere
		}
		for _, r := range rows {
			if strings.Contains(r.Path, token) && r.Done != nil && r.Done.Code != "" {
				return r.Done.Code
			}
		}
		return ""
	}
}

// writeFront makes the certificate of the proxy under test, which its clients do not check: that is
// not what is tried.
func writeFront(path string) error {
	cert, key, err := selftest.SelfSigned("127.0.0.1")
	if err != nil {
		return err
	}
	text := append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})...)
	return os.WriteFile(path, text, 0o600)
}

// ownGateway is one started for a self-test.
type ownGateway struct {
	child  *graceful.Child
	front  *url.URL
	client *control.Client
	log    *os.File
}

// startOwn starts the gateway, or another proxy as the flags say.
func startOwn(ctx context.Context, dir, program string, flags selftestFlags, config selftest.ConfigOptions) (*ownGateway, error) {
	kind := "honeyant"
	if flags.start != "" {
		kind = flags.print
	}
	var err error
	if config.Listen, err = socket.FreeAddress("127.0.0.1"); err != nil {
		return nil, err
	}
	text, err := selftest.Config(kind, config)
	if err != nil {
		return nil, err
	}
	file := filepath.Join(dir, "Caddyfile")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		return nil, err
	}
	g := &ownGateway{front: &url.URL{Scheme: "https", Host: config.Listen}, client: &control.Client{Dir: control.Dir(filepath.Join(dir, "control"))}}
	if g.log, err = os.Create(filepath.Join(dir, "log")); err != nil {
		return nil, err
	}
	cmd := exec.Command(program, "run", "--config", file, "--control", string(g.client.Dir))
	if flags.start != "" {
		cmd = exec.Command("sh", "-c", "exec "+strings.ReplaceAll(flags.start, "{}", file))
		cmd.Dir = dir
	}
	cmd.Env = append(os.Environ(), "XDG_DATA_HOME="+dir, "XDG_CONFIG_HOME="+dir)
	cmd.Stdout, cmd.Stderr = g.log, g.log
	if g.child, err = graceful.StartChild(cmd); err != nil {
		return nil, errors.Join(err, g.log.Close())
	}
	if err := g.await(ctx); err != nil {
		return nil, errors.Join(err, g.stop(context.WithoutCancel(ctx)))
	}
	return g, nil
}

// await waits until the gateway serves.
func (g *ownGateway) await(ctx context.Context) error {
	const limit = 20 * time.Second
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	d := tls.Dialer{Config: &tls.Config{InsecureSkipVerify: true}} // its certificate was made a moment ago
	for {
		if c, err := d.DialContext(ctx, "tcp", g.front.Host); err == nil {
			return c.Close()
		}
		select {
		case <-g.child.Done():
			text, err := os.ReadFile(g.log.Name())
			return errors.Join(fmt.Errorf("the gateway ended: %w\n%s", g.child.Err(), lastLines(string(text), 5)), err)
		case <-ctx.Done():
			return fmt.Errorf("the gateway did not start within %s", limit)
		case <-time.After(50 * time.Millisecond):
		}
	}
}

func lastLines(text string, n int) string {
	lines := strings.Split(strings.TrimSpace(text), "\n")
	return strings.Join(lines[max(0, len(lines)-n):], "\n")
}

func (g *ownGateway) stop(ctx context.Context) error {
	_, err := g.child.Stop(ctx, []graceful.Step{{Signal: unix.SIGTERM, Limit: 3 * time.Second}, {Signal: unix.SIGINT, Limit: 3 * time.Second}, {Signal: unix.SIGKILL, Limit: 10 * time.Second}}, nil)
	return errors.Join(err, g.log.Close())
}
