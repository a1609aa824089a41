// Package noderestore gives a new machine the exports, sites and users of one that is lost.
package noderestore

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
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon"
	"github.com/honeyant/honeyant/daemon/exports"
	"github.com/honeyant/honeyant/daemon/setup"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/host/packages"
)

// Restorer sets up on this machine what another one served.
type Restorer struct {
	setup.Setup `json:"-"`
	Places      setup.Dirs                                                           `json:"-"`
	Call        func(ctx context.Context, method string, params, result any) error   `json:"-"`
	Gateway     func(ctx context.Context, args ...string) (output string, err error) `json:"-"`
	// Image says that this machine is a container. Login is the user that its variables set.
	Image bool   `json:"-"`
	Login string `json:"-"`

	Copies   string     `json:"copies"` // the directory with all of the machine's files
	Restored []string   `json:"restored"`
	Missing  []api.Step `json:"missing"`
	Again    []api.Step `json:"again"`
}

// Run restores what it can, and lists the rest. It overwrites nothing.
func (r *Restorer) Run(ctx context.Context) error {
	r.Restored, r.Missing, r.Again = []string{}, []api.Step{}, []api.Step{}
	for name, text := range r.Files {
		if !filepath.IsLocal(name) {
			return fmt.Errorf("the stored files are damaged: one is named %q", name)
		}
		if err := writePrivate(filepath.Join(r.Copies, name), text); err != nil {
			return err
		}
	}
	for _, name := range r.Omitted {
		r.Missing = append(r.Missing, api.Step{What: name + " was too large or unreadable, so the colony has no copy. Take your own."})
	}
	if err := errors.Join(r.mounts(ctx), r.exports(ctx), r.sites(ctx)); err != nil {
		return fmt.Errorf("not all of the files in %s could be used: %w", r.Copies, err)
	}
	for _, name := range slices.Sorted(maps.Keys(r.Files)) {
		unit, ok := strings.CutPrefix(name, setup.Services)
		if ok && r.Image {
			r.needsHost("The service " + unit)
		} else if ok {
			r.adviseUnit(name, unit)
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
func (r *Restorer) note(what string, err error, args ...string) {
	if err == nil {
		r.Restored = append(r.Restored, what)
		return
	}
	r.Missing = append(r.Missing, api.Step{What: what + ": " + honeyant.Plain(err), Command: setup.Line(append([]string{"honeyant"}, args...)...)})
}

func (r *Restorer) again(what, line string) {
	if step := (api.Step{What: what, Command: line}); !slices.Contains(r.Again, step) {
		r.Again = append(r.Again, step)
	}
}

// needsHost lists what a container cannot do, so that the colony keeps it for another machine.
func (r *Restorer) needsHost(what string) {
	r.Missing = append(r.Missing, api.Step{What: what + " needs the daemon on a host, not in a container. Run `honeyant node restore` on such a machine."})
}

// entries decodes a file that holds a list.
func (r *Restorer) entries(name string, list any) error {
	if r.Files[name] == nil {
		return nil
	}
	return json.Unmarshal(r.Files[name], list)
}

// mounts mounts the colony where exports and sites expect it. Each machine's owner decides anew
// whether to trust setuid bits and devices.
func (r *Restorer) mounts(ctx context.Context) error {
	var all []struct{ Path string }
	if err := r.entries(setup.Mounts, &all); err != nil {
		return err
	}
	if old, err := config.Load(r.Copies); err == nil { // else an export that needs one of these fails
		for _, m := range old.Mounts {
			all = append(all, struct{ Path string }{m.Path})
		}
	}
	for _, m := range all {
		if err := daemon.MountMethod.Call(ctx, r.Call, daemon.MountRequest{Volume: "main", Path: m.Path}, nil); !errors.Is(err, honeyant.Exist) {
			r.note("the mount "+m.Path, err, "mount", m.Path)
		}
	}
	return nil
}

func (r *Restorer) exports(ctx context.Context) error {
	var all []api.Export
	var present []api.ExportStatus
	if err := errors.Join(r.entries(setup.Exports, &all), api.ExportLsMethod.Query(ctx, r.Call, &present)); err != nil {
		return err
	}
	for _, e := range all {
		if e.Protocol == exports.SMB && r.Image {
			r.needsHost("The SMB export of " + e.Path)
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
		var s api.ExportStatus
		if i := slices.IndexFunc(present, func(p api.ExportStatus) bool {
			return p.Protocol == e.Protocol && (p.Path == e.Path || p.Name == e.Name)
		}); i < 0 {
			err = api.ExportMethod.Call(ctx, r.Call, e, &s)
		} else {
			s = present[i]
			if e.Listen = s.Listen; !reflect.DeepEqual(e, s.Export) {
				err = errors.New("this machine exports that already, in another way")
			}
		}
		r.note("the "+strings.ToUpper(e.Protocol)+" export of "+e.Path, err, append(args, flags...)...)
		if e.Protocol == exports.SMB {
			r.again("Install Samba, and give each of its users an account and a password (smbpasswd -a USER).",
				packages.Install("samba")+" && "+setup.Line("echo", "include = "+e.SMBConfig)+" >>/etc/samba/smb.conf && "+setup.ReloadSamba)
		} else if err == nil {
			r.again("Mount "+e.Path+" again on its NFS clients.", s.Linux)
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

func (r *Restorer) sites(ctx context.Context) error {
	var stored []json.RawMessage
	var all []struct {
		Site     []string
		SFTP     string
		Internal bool
	}
	if err := errors.Join(r.entries(setup.Sites, &stored), r.entries(setup.Sites, &all)); err != nil {
		return err
	}
	refusal := r.gatewayFiles()
	if r.Files[setup.Caddyfile] != nil && !r.Image {
		r.again("Copy the files that the Caddyfile names, and start the gateway. `honeyant up --gateway` installs its service.", "systemctl enable --now honeyant-gateway")
	}
	for i, a := range all {
		flags, err := setup.Flags(stored[i])
		if err != nil {
			return err
		}
		flags = append([]string{"--restored"}, flags...) // nobody gains or loses a drive by this
		said := ""
		if err = refusal; err == nil {
			said, err = r.Gateway(ctx, append([]string{"add"}, flags...)...)
		}
		what := "the site " + strings.Join(a.Site, ", ")
		if a.SFTP != "" {
			what = "SFTP for " + a.SFTP
			r.again("SFTP has a new host key, unless the Caddyfile says `storage honeyant`. Its clients will warn once.", "")
		}
		if a.Internal {
			r.again("Sites with --internal have a new authority, unless the Caddyfile says `storage honeyant`. Make their clients trust it.", "")
		}
		r.note(what, err, append([]string{"gateway", "add"}, flags...)...)
		for _, line := range strings.Split(strings.TrimSpace(said), "\n")[1:] { // the first repeats the flags
			if !strings.HasPrefix(line, "The gateway serves it") {
				r.again(line, "")
			}
		}
	}
	return nil
}
