//go:build linux && !desk

// This file prints the exports and the commands that mount them. Those commands are never wrapped,
// since people copy them.

package status

import (
	"fmt"
	"io"
	"strings"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/cmd/internal/console"
	"github.com/honeyant/honeyant/daemon/exports"
	"github.com/honeyant/honeyant/daemon/setup"
	"github.com/honeyant/honeyant/internal/shell"
)

// Exports prints each export with the commands that mount it.
func Exports(w io.Writer, list []api.ExportStatus) {
	for _, s := range list {
		text := fmt.Sprintf("%s over %s to %s", s.Path, strings.ToUpper(s.Protocol), strings.Join(s.To, ", "))
		for _, option := range []struct {
			on   bool
			text string
		}{
			{s.ReadOnly, "read-only"}, {s.NoRootSquash, "no root squash"}, {s.AnyPort, "any port"}, {s.LazyNames, "lazy names"},
			{s.DelegateAll, "delegates all"}, {s.ShareModes, "share modes across nodes"}, {s.PreviousVersions, "previous versions"},
			{s.TLSCert != "", "TLS only"}, {len(s.Clients) > 0, "clients: " + strings.Join(s.Clients, ", ")},
		} {
			if option.on {
				text += "; " + option.text
			}
		}
		console.Line(w, "export", "%s", command.Clean(text))
		mac := "macOS"
		if s.MacOS15 != "" {
			mac = "macOS 26"
		}
		for _, row := range [][2]string{
			{"PROBLEM", s.Problem}, {"Linux", s.Linux}, {"Windows", s.Windows}, {mac, s.MacOS}, {"macOS 13-15", s.MacOS15}, {"libnfs", s.LibNFS},
		} {
			if row[1] != "" { // not wrapped: people copy it
				fmt.Fprintf(w, "        %-11s %s\n", row[0], command.Clean(row[1]))
			}
		}
	}
}

// ExportSteps follows a new export.
func ExportSteps(w io.Writer, s *api.ExportStatus) {
	fmt.Fprintln(w)
	if s.Protocol == exports.SMB {
		fmt.Fprintf(w, `Wrote the section to %s. The first time, run:
  apt-get install samba samba-vfs-modules
  echo %s >>/etc/samba/smb.conf
  smbpasswd -a USER     # for each user of this machine who may log in
After each change:
  %s
`, command.Clean(s.SMBConfig), command.Clean(shell.Word("include = "+s.SMBConfig)), setup.ReloadSamba)
		return
	}
	text := "NFS has no passwords: root on these machines can act as any user of these files."
	if !s.NoRootSquash {
		text += " Root itself acts as nobody (see --no-root-squash)."
	}
	if s.TLSCert == "" {
		text += " Traffic is not encrypted."
	}
	if s.LibNFS != "" && !s.AnyPort {
		text += " Kodi, VLC and other programs with libnfs need --any-port unless they run as root."
	}
	command.PrintText(w, "", text)
}
