//go:build linux && !desk

package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/admin"
	"github.com/honeyant/honeyant/cmd/command"
	"github.com/honeyant/honeyant/config"
	"github.com/honeyant/honeyant/internal/daemon/setup"
	"github.com/honeyant/honeyant/node"
	"github.com/honeyant/honeyant/node/exports"
)

func nodeRestore(o *options) *cobra.Command {
	var forget bool
	c := &cobra.Command{
		Use: "restore [NODE]", Short: "Give this machine the exports, sites and users of a lost one", Args: cobra.MaximumNArgs(1),
		Long: "The colony keeps each machine's exports, the sites and users of its gateway, and the systemd units of its services. " +
			"This command sets those of NODE up here, with their mounts, and lists what is left to do. It overwrites nothing, " +
			"and you can run it again. Without NODE it lists what the colony keeps.\n\n" +
			"Exits with 1 if something is not back, and prints the command that makes it.",
		Example: "  honeyant node restore\n  honeyant node restore n1",
		RunE: func(cmd *cobra.Command, args []string) error {
			if forget && len(args) == 0 {
				return command.Usagef("--forget needs a machine")
			}
			var all []setup.Machine
			if err := o.client().Call(cmd.Context(), "setup.ls", nil, &all); err != nil {
				return err
			}
			if len(args) == 0 {
				return listSetups(cmd.Context(), o, all)
			}
			m, err := findSetup(all, args[0])
			if err != nil {
				return err
			}
			if !forget {
				return restoreSetup(cmd.Context(), o, m)
			}
			if err := o.client().Call(cmd.Context(), "setup.forget", m, nil); err != nil {
				return err
			}
			return o.done("The colony no longer keeps the exports, sites and users of " + command.Clean(m.Name) + ".")
		},
	}
	c.Flags().BoolVar(&forget, "forget", false, "only delete what the colony keeps of a removed machine")
	return c
}

func listSetups(ctx context.Context, o *options, all []setup.Machine) error {
	type row struct {
		setup.Machine
		Files   []string `json:"files"`
		Omitted []string `json:"omitted,omitempty"`
	}
	list, rows := []row{}, [][]string{}
	for _, m := range all {
		var s setup.Setup
		if err := o.client().Call(ctx, "setup.get", m, &s); err != nil {
			return err
		}
		names := slices.Sorted(maps.Keys(s.Files))
		list = append(list, row{m, slices.Clone(names), s.Omitted})
		for _, name := range s.Omitted {
			names = append(names, "NOT "+name)
		}
		rows = append(rows, []string{m.ID, m.Name, map[bool]string{false: "member", true: "removed"}[m.Removed], strings.Join(names, ", ")})
	}
	switch {
	case o.json:
		return command.PrintJSON(os.Stdout, list)
	case len(all) == 0:
		fmt.Println("The colony knows of no machine with exports, a gateway or services.")
	default:
		command.PrintWideTable(os.Stdout, []string{"id", "name", "state", "kept"}, rows)
	}
	return nil
}

// findSetup takes an ID or a name. A new machine often has the name of the one that it replaces.
func findSetup(all []setup.Machine, text string) (setup.Machine, error) {
	for _, fits := range []func(setup.Machine) bool{
		func(m setup.Machine) bool { return m.ID == text },
		func(m setup.Machine) bool { return m.Name == text && m.Removed },
		func(m setup.Machine) bool { return m.Name == text },
	} {
		switch found := slices.DeleteFunc(slices.Clone(all), func(m setup.Machine) bool { return !fits(m) }); {
		case len(found) == 1:
			return found[0], nil
		case len(found) > 1:
			return found[0], command.Usagef("several machines had the name %q; take an ID from: honeyant node restore", text)
		}
	}
	return setup.Machine{}, command.Usagef("the colony keeps nothing of %q, or it is restored already; see: honeyant node restore", text)
}

// heir sets up on this machine what another one served.
type heir struct {
	setup.Setup `json:"-"`
	places      setup.Places
	call        func(ctx context.Context, method string, params, result any) error
	gateway     func(ctx context.Context, args ...string) (output string, err error)

	Copies   string       `json:"copies"` // the directory with all of the machine's files
	Restored []string     `json:"restored"`
	Missing  []admin.Step `json:"missing"`
	Again    []admin.Step `json:"again"`
}

func restoreSetup(ctx context.Context, o *options, m setup.Machine) error {
	h := &heir{places: setup.PlacesOf(o.dir), call: o.client().Call, gateway: runGateway, Copies: filepath.Join(o.dir, "restored", m.ID)}
	if err := h.call(ctx, "setup.get", m, &h.Setup); err != nil {
		return err
	}
	if err := h.run(ctx); err != nil {
		return err
	}
	var err error
	if len(h.Missing) > 0 {
		err = errors.New("the restore is incomplete. Remove the causes and run it again, or use the commands that it lists")
	} else if m.Removed {
		err = h.call(ctx, "setup.forget", m, nil)
	}
	if o.json {
		return errors.Join(command.PrintJSON(os.Stdout, h), err)
	}
	for _, what := range h.Restored {
		command.Printf(os.Stdout, "Restored %s.\n", what)
	}
	command.Printf(os.Stdout, "Copies of the files of %s, with its honeyant.toml, are in %s.\n", m.Name, h.Copies)
	printSteps("Left to do:", h.Again)
	printSteps("Missing:", h.Missing)
	return err
}

// printSteps does not wrap the commands: people copy them.
func printSteps(title string, steps []admin.Step) {
	if len(steps) > 0 {
		fmt.Printf("\n%s\n", title)
	}
	for _, s := range steps {
		if command.PrintText(os.Stdout, "* ", command.Clean(s.What)); s.Command != "" {
			fmt.Printf("    %s\n", s.Command)
		}
	}
}

func runGateway(ctx context.Context, args ...string) (string, error) {
	program, err := os.Executable()
	if err == nil {
		program, err = findGateway(filepath.Dir(program))
	}
	if err != nil {
		return "", err
	}
	var out, errs bytes.Buffer
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Stdout, cmd.Stderr = &out, &errs
	if err := cmd.Run(); err != nil {
		return "", fmt.Errorf("%w: %s", err, strings.Join(strings.Fields(errs.String()), " "))
	}
	return out.String(), nil
}

func (h *heir) run(ctx context.Context) error {
	h.Restored, h.Missing, h.Again = []string{}, []admin.Step{}, []admin.Step{}
	for name, text := range h.Files {
		if !filepath.IsLocal(name) {
			return fmt.Errorf("the stored files are damaged: one is named %q", name)
		}
		if err := writePrivate(filepath.Join(h.Copies, name), text); err != nil {
			return err
		}
	}
	for _, name := range h.Omitted {
		h.Missing = append(h.Missing, admin.Step{What: name + " was too large or unreadable, so the colony has no copy. Take your own."})
	}
	if err := errors.Join(h.mounts(ctx), h.exports(ctx), h.sites(ctx)); err != nil {
		return fmt.Errorf("not all of the files in %s could be used: %w", h.Copies, err)
	}
	for _, name := range slices.Sorted(maps.Keys(h.Files)) {
		if unit, ok := strings.CutPrefix(name, setup.Services); ok {
			h.again("Install the program and the user of the service "+unit+", and start it.",
				setup.Line("install", "-m", "644", filepath.Join(h.Copies, name), h.places.Units)+" && "+setup.Line("systemctl", "enable", "--now", "--", unit))
		}
	}
	return nil
}

func writePrivate(file string, text []byte) error {
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return err
	}
	return config.WriteFile(file, text, 0o600)
}

// note records the outcome of one thing, and the arguments of the command that makes it.
func (h *heir) note(what string, err error, args ...string) {
	if err == nil {
		h.Restored = append(h.Restored, what)
		return
	}
	h.Missing = append(h.Missing, admin.Step{What: what + ": " + honeyant.Plain(err), Command: setup.Line(append([]string{"honeyant"}, args...)...)})
}

func (h *heir) again(what, line string) {
	if step := (admin.Step{What: what, Command: line}); !slices.Contains(h.Again, step) {
		h.Again = append(h.Again, step)
	}
}

// entries decodes a file that holds a list.
func (h *heir) entries(name string, list any) error {
	if h.Files[name] == nil {
		return nil
	}
	return json.Unmarshal(h.Files[name], list)
}

// mounts mounts the colony where exports and sites expect it. Each machine's owner decides anew
// whether to trust setuid bits and devices.
func (h *heir) mounts(ctx context.Context) error {
	var all []struct{ Path string }
	if err := h.entries(setup.Mounts, &all); err != nil {
		return err
	}
	if old, err := config.Load(h.Copies); err == nil { // else an export that needs one of these fails
		for _, m := range old.Mounts {
			all = append(all, struct{ Path string }{m.Path})
		}
	}
	for _, m := range all {
		if err := h.call(ctx, "mount", node.MountRequest{Volume: "main", Path: m.Path}, nil); !errors.Is(err, honeyant.Exist) {
			h.note("the mount "+m.Path, err, "mount", m.Path)
		}
	}
	return nil
}

func (h *heir) exports(ctx context.Context) error {
	var all []admin.Export
	var present []admin.ExportStatus
	if err := errors.Join(h.entries(setup.Exports, &all), h.call(ctx, "export.ls", nil, &present)); err != nil {
		return err
	}
	for _, e := range all {
		if host, port, err := net.SplitHostPort(e.Listen); err == nil && !isOwnAddress(host) {
			e.Listen = ":" + port
		}
		stored, _ := json.Marshal(e) // strings and flags cannot fail
		args, except := []string{"export", e.Path}, []string{"protocol", "path", "name"}
		if e.Protocol == exports.SMB {
			args, except = append(args, "--smb"), except[:2]
		}
		flags, err := setup.Flags(stored, except...)
		if err != nil {
			return err
		}
		var s admin.ExportStatus
		if i := slices.IndexFunc(present, func(p admin.ExportStatus) bool {
			return p.Protocol == e.Protocol && (p.Path == e.Path || p.Name == e.Name)
		}); i < 0 {
			err = h.call(ctx, "export", e, &s)
		} else {
			s = present[i]
			if e.Listen = s.Listen; !reflect.DeepEqual(e, s.Export) {
				err = errors.New("this machine exports that already, in another way")
			}
		}
		h.note("the "+strings.ToUpper(e.Protocol)+" export of "+e.Path, err, append(args, flags...)...)
		if e.Protocol == exports.SMB {
			h.again("Install Samba, and give each of its users an account and a password (smbpasswd -a USER).",
				"apt-get install samba samba-vfs-modules && "+setup.Line("echo", "include = "+e.SMBConfig)+" >>/etc/samba/smb.conf && "+reloadSamba)
		} else if err == nil {
			h.again("Mount "+e.Path+" again on its NFS clients.", s.Linux)
		}
	}
	return nil
}

func isOwnAddress(host string) bool {
	ip := net.ParseIP(host)
	own, _ := net.InterfaceAddrs() // without them the daemon chooses one
	return ip.IsUnspecified() || slices.ContainsFunc(own, func(a net.Addr) bool {
		n, ok := a.(*net.IPNet)
		return ok && n.IP.Equal(ip)
	})
}

// gatewayFiles puts the users and the Caddyfile in place. It returns why no site may be added: with
// another file of users, other people would get in.
func (h *heir) gatewayFiles() (refusal error) {
	for _, name := range slices.Concat(slices.Sorted(maps.Keys(h.Files)), h.Omitted) {
		if name == setup.Sites || !strings.HasPrefix(name, setup.Gateway) {
			continue
		}
		file, text := filepath.Join(h.places.Gateway, path.Base(name)), h.Files[name]
		there, err := os.ReadFile(file)
		switch {
		case text == nil:
			err = fs.ErrNotExist // run has listed it
		case errors.Is(err, fs.ErrNotExist):
			err = writePrivate(file, text)
		case err == nil && !bytes.Equal(there, text):
			err = errors.New("this machine has another one; merge the two")
		}
		if err != nil && name != setup.Caddyfile {
			refusal = errors.New("its users are not in place")
		}
		if err == nil {
			h.Restored = append(h.Restored, file)
		} else if text != nil {
			h.Missing = append(h.Missing, admin.Step{What: file + ": " + err.Error(), Command: setup.Line("diff", file, filepath.Join(h.Copies, name))})
		}
	}
	return refusal
}

func (h *heir) sites(ctx context.Context) error {
	var stored []json.RawMessage
	var all []struct {
		Site     []string
		SFTP     string
		Internal bool
	}
	if err := errors.Join(h.entries(setup.Sites, &stored), h.entries(setup.Sites, &all)); err != nil {
		return err
	}
	refusal := h.gatewayFiles()
	if h.Files[setup.Caddyfile] != nil {
		h.again("Copy the files that the Caddyfile names, and start the gateway. `honeyant up --gateway` installs its service.", "systemctl enable --now honeyant-gateway")
	}
	for i, a := range all {
		flags, err := setup.Flags(stored[i])
		if err != nil {
			return err
		}
		said := ""
		if err = refusal; err == nil {
			said, err = h.gateway(ctx, append([]string{"add"}, flags...)...)
		}
		what := "the site " + strings.Join(a.Site, ", ")
		if a.SFTP != "" {
			what = "SFTP for " + a.SFTP
			h.again("SFTP has a new host key, unless the Caddyfile says `storage honeyant`. Its clients will warn once.", "")
		}
		if a.Internal {
			h.again("Sites with --internal have a new authority, unless the Caddyfile says `storage honeyant`. Make their clients trust it.", "")
		}
		h.note(what, err, append([]string{"gateway", "add"}, flags...)...)
		for _, line := range strings.Split(strings.TrimSpace(said), "\n")[1:] { // the first repeats the flags
			if !strings.HasPrefix(line, "The gateway serves it") {
				h.again(line, "")
			}
		}
	}
	return nil
}
