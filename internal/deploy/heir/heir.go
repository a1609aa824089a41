// Package heir gives a new machine the exports, sites and users of one that is lost.
package heir

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/admin"
	"github.com/honeyant/honeyant/config"
	"github.com/honeyant/honeyant/internal/daemon/setup"
	"github.com/honeyant/honeyant/node"
	"github.com/honeyant/honeyant/node/exports"
)

// Heir sets up on this machine what another one served.
type Heir struct {
	setup.Setup `json:"-"`
	Places      setup.Places                                                         `json:"-"`
	Call        func(ctx context.Context, method string, params, result any) error   `json:"-"`
	Gateway     func(ctx context.Context, args ...string) (output string, err error) `json:"-"`
	// Image says that this machine is a container. Login is the user that its variables set.
	Image bool   `json:"-"`
	Login string `json:"-"`

	Copies   string       `json:"copies"` // the directory with all of the machine's files
	Restored []string     `json:"restored"`
	Missing  []admin.Step `json:"missing"`
	Again    []admin.Step `json:"again"`
}

// Run restores what it can, and lists the rest. It overwrites nothing.
func (h *Heir) Run(ctx context.Context) error {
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
		unit, ok := strings.CutPrefix(name, setup.Services)
		if ok && h.Image {
			h.needsHost("The service " + unit)
		} else if ok {
			h.again("Install the program and the user of the service "+unit+", and start it.",
				setup.Line("install", "-m", "644", filepath.Join(h.Copies, name), h.Places.Units)+" && "+setup.Line("systemctl", "enable", "--now", "--", unit))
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
func (h *Heir) note(what string, err error, args ...string) {
	if err == nil {
		h.Restored = append(h.Restored, what)
		return
	}
	h.Missing = append(h.Missing, admin.Step{What: what + ": " + honeyant.Plain(err), Command: setup.Line(append([]string{"honeyant"}, args...)...)})
}

func (h *Heir) again(what, line string) {
	if step := (admin.Step{What: what, Command: line}); !slices.Contains(h.Again, step) {
		h.Again = append(h.Again, step)
	}
}

// needsHost lists what a container cannot do, so that the colony keeps it for another machine.
func (h *Heir) needsHost(what string) {
	h.Missing = append(h.Missing, admin.Step{What: what + " needs the daemon on a host, not in a container. Run `honeyant node restore` on such a machine."})
}

// entries decodes a file that holds a list.
func (h *Heir) entries(name string, list any) error {
	if h.Files[name] == nil {
		return nil
	}
	return json.Unmarshal(h.Files[name], list)
}

// mounts mounts the colony where exports and sites expect it. Each machine's owner decides anew
// whether to trust setuid bits and devices.
func (h *Heir) mounts(ctx context.Context) error {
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
		if err := h.Call(ctx, "mount", node.MountRequest{Volume: "main", Path: m.Path}, nil); !errors.Is(err, honeyant.Exist) {
			h.note("the mount "+m.Path, err, "mount", m.Path)
		}
	}
	return nil
}

func (h *Heir) exports(ctx context.Context) error {
	var all []admin.Export
	var present []admin.ExportStatus
	if err := errors.Join(h.entries(setup.Exports, &all), h.Call(ctx, "export.ls", nil, &present)); err != nil {
		return err
	}
	for _, e := range all {
		if e.Protocol == exports.SMB && h.Image {
			h.needsHost("The SMB export of " + e.Path)
			continue
		}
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
			err = h.Call(ctx, "export", e, &s)
		} else {
			s = present[i]
			if e.Listen = s.Listen; !reflect.DeepEqual(e, s.Export) {
				err = errors.New("this machine exports that already, in another way")
			}
		}
		h.note("the "+strings.ToUpper(e.Protocol)+" export of "+e.Path, err, append(args, flags...)...)
		if e.Protocol == exports.SMB {
			h.again("Install Samba, and give each of its users an account and a password (smbpasswd -a USER).",
				"apt-get install samba samba-vfs-modules && "+setup.Line("echo", "include = "+e.SMBConfig)+" >>/etc/samba/smb.conf && "+setup.ReloadSamba)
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

func (h *Heir) sites(ctx context.Context) error {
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
	if h.Files[setup.Caddyfile] != nil && !h.Image {
		h.again("Copy the files that the Caddyfile names, and start the gateway. `honeyant up --gateway` installs its service.", "systemctl enable --now honeyant-gateway")
	}
	for i, a := range all {
		flags, err := setup.Flags(stored[i])
		if err != nil {
			return err
		}
		said := ""
		if err = refusal; err == nil {
			said, err = h.Gateway(ctx, append([]string{"add"}, flags...)...)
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
