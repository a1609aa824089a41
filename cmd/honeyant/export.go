//go:build linux && !desk

package main

import (
	"fmt"
	"os"
	"slices"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/cmd/internal/status"
	"github.com/honeyant/honeyant/daemon/exports"
	"github.com/honeyant/honeyant/daemon/setup"
)

func newExport(o *options) *cobra.Command {
	var e api.Export
	var asSMB bool
	c := &cobra.Command{
		Use: "export PATH --to NETWORK", Short: "Offer a directory over NFS or SMB", Args: cobra.ExactArgs(1),
		Long: `Serves a directory of the colony from this machine over NFS 4.0 to 4.2, also after restarts, and prints the commands
that mount it. Run it again to replace the options. With --smb it writes a section for Samba instead.

NFS has no passwords: every machine in --to is trusted to say which user is asking. See honeyant help nfs.`,
		Example: "  honeyant export /srv/colony/photos --to 10.0.0.0/24\n  honeyant export /srv/colony --to 10.0.0.7 --read-only\n" +
			"  honeyant export /srv/colony/photos --smb\n  honeyant export ls",
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if e.Protocol, err = exportProtocol(cmd, asSMB); err != nil {
				return err
			}
			if e.Path, err = pointArg(args[0]); err != nil {
				return err
			}
			for _, file := range []*string{&e.TLSCert, &e.TLSKey, &e.SMBConfig} {
				if *file != "" {
					if *file, err = pointArg(*file); err != nil {
						return err
					}
				}
			}
			return printAnswer(cmd.Context(), o, api.ExportMethod, e, func(s api.ExportStatus) {
				status.Exports(os.Stdout, []api.ExportStatus{s})
				status.ExportSteps(os.Stdout, &s)
			})
		},
	}
	f := c.Flags()
	f.StringSliceVar(&e.To, "to", nil, "addresses or `networks` of the clients, separated by commas (default with --smb: all private ones)")
	f.BoolVar(&e.ReadOnly, "read-only", false, "let clients change nothing")
	f.BoolVar(&e.Public, "public", false, "allow addresses in --to that are not private")
	f.StringVar(&e.Listen, "listen", "", "`ADDRESS:PORT` to listen on (default: this machine's address in --to, port 2049)")
	f.BoolVar(&e.NoRootSquash, "no-root-squash", false, "let root of a client act as root instead of as nobody")
	f.BoolVar(&e.AnyPort, "any-port", false, "accept source ports above 1023, as behind NAT or from Kodi and VLC; any user of a client can then act as any other")
	f.BoolVar(&e.LazyNames, "lazy-names", false, "answer create, rename, delete and chmod before they are on disk; a crash may undo the last second of them")
	f.BoolVar(&e.DelegateAll, "delegate-all", false, "let clients also cache writable files without asking; not where readers take locks")
	f.BoolVar(&e.ShareModes, "share-modes", false, "enforce deny-read and deny-write opens across nodes; slows every open")
	f.StringVar(&e.TLSCert, "tls-cert", "", "require TLS, with the certificate in this PEM `file`")
	f.StringVar(&e.TLSKey, "tls-key", "", "the PEM `file` with the key of --tls-cert")
	f.BoolVar(&asSMB, "smb", false, "write a section for Samba, for Windows and phones")
	f.StringVar(&e.Name, "name", "", "name of the SMB share (default: that of the directory)")
	f.BoolVar(&e.PreviousVersions, "previous-versions", false, "let the users of the SMB share read its snapshots, with files that were deleted since")
	f.StringVar(&e.SMBConfig, "smb-config", "", "the `file` for Samba's sections (default: "+exports.DefaultSMBConfig+")")
	c.AddCommand(exportList(o), exportRemove(o))
	return c
}

// exportProtocol refuses flags that would have no effect.
func exportProtocol(cmd *cobra.Command, smb bool) (string, error) {
	given := cmd.Flags().Changed
	protocol, foreign, why := exports.NFS, []string{"name", "previous-versions", "smb-config"}, "needs --smb"
	if smb {
		protocol, why = exports.SMB, "is for NFS and cannot be used with --smb"
		foreign = []string{"listen", "no-root-squash", "any-port", "lazy-names", "delegate-all", "share-modes", "tls-cert", "tls-key"}
	}
	if i := slices.IndexFunc(foreign, given); i >= 0 {
		return "", command.Usagef("--%s %s", foreign[i], why)
	}
	for _, name := range []string{"to", "tls-cert", "tls-key"} { // an unset variable must not open the export wider
		if value := cmd.Flag(name).Value.String(); given(name) && (value == "" || value == "[]") {
			return "", command.Usagef("--%s is empty", name)
		}
	}
	if given("tls-cert") != given("tls-key") {
		return "", command.Usagef("TLS needs both --tls-cert and --tls-key")
	}
	return protocol, nil
}

func exportList(o *options) *cobra.Command {
	return &cobra.Command{
		Use: "ls", Short: "List this machine's exports", Args: cobra.NoArgs,
		Long:    "Shows each export with its options, its NFS clients and the commands that mount it.",
		Example: "  honeyant export ls",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return printAnswer(cmd.Context(), o, api.ExportLsMethod, api.None{}, func(list []api.ExportStatus) {
				if len(list) == 0 {
					fmt.Println("This machine exports nothing. To begin: honeyant export PATH --to NETWORK")
				}
				status.Exports(os.Stdout, list)
			})
		},
	}
}

func exportRemove(o *options) *cobra.Command {
	var smb, nfs bool
	c := &cobra.Command{
		Use: "rm PATH", Short: "Stop exporting a directory", Args: cobra.ExactArgs(1),
		Long:    "The files stay. Unmount on the clients first: their programs would wait or get errors, and lose their locks.",
		Example: "  honeyant export rm /srv/colony/photos\n  honeyant export rm /srv/colony/photos --smb",
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			var e api.Export
			if e.Path, err = pointArg(args[0]); err != nil {
				return err
			}
			if smb && !nfs {
				e.Protocol = exports.SMB
			} else if nfs && !smb {
				e.Protocol = exports.NFS
			}
			var removed []api.Export
			if err := api.ExportRmMethod.Call(cmd.Context(), o.client().Call, e, &removed); err != nil {
				return err
			}
			text := "Removed the export of " + command.Clean(e.Path) + "."
			if slices.ContainsFunc(removed, func(e api.Export) bool { return e.Protocol == exports.SMB }) {
				text += " To disconnect its SMB clients: " + setup.ReloadSamba
			}
			return o.done(text)
		},
	}
	c.Flags().BoolVar(&smb, "smb", false, "only the SMB share")
	c.Flags().BoolVar(&nfs, "nfs", false, "only the NFS export")
	return c
}
