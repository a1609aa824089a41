//go:build linux && !desk

// The operator sees and revokes all links of the colony, also those that users have made in the
// drive's page. A list has each link in full, so that it can be sent again, but no password's hash.

package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/api/links"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/internal/human"
)

func newShare(o *options) *cobra.Command {
	c := &cobra.Command{Use: "share", Short: "Make links to files and folders of a drive",
		Long:    "Whoever has a link needs no login. It works through every gateway, until it expires or is revoked.",
		Example: "  honeyant share add /srv/colony/files/report.pdf\n  honeyant share ls"}
	c.AddCommand(shareAdd(o), shareList(o), shareExtend(o), shareRemove(o))
	return c
}

func (b siteClient) links() links.Store { return links.Store{Registry: b.registry()} }

// listedLink is a link without its password's hash.
type listedLink struct {
	ID       string      `json:"id"`
	URL      string      `json:"url"`
	Path     string      `json:"path"` // from the volume's root
	Kind     links.Kind  `json:"kind"`
	User     string      `json:"user,omitempty"`
	Created  time.Time   `json:"created"`
	Expires  time.Time   `json:"expires"`
	Locked   bool        `json:"locked"`
	ByName   bool        `json:"by_name,omitempty"`
	Password string      `json:"password,omitempty"` // if it has just been made
	Size     int64       `json:"size,omitempty"`
	Files    int         `json:"files,omitempty"`
	State    links.State `json:"state"`
}

func newListedLink(l links.Link, state links.State) listedLink {
	return listedLink{
		ID: l.ID(), URL: l.URL(), Path: l.Path, Kind: l.Kind, User: l.User, Created: l.Created, Expires: l.Expires,
		Locked: l.Hash != "", ByName: l.ByName, Size: l.Size, Files: l.Files, State: state,
	}
}

// grants says what the link's visitors may do.
func (l listedLink) grants(mount string) string {
	text := "read " + path.Join(mount, l.Path)
	if l.Kind == links.Collect {
		text = fmt.Sprintf("add files to %s (at most %d, and %s in all)", path.Join(mount, l.Path), l.Files, human.Exact(l.Size))
	}
	if l.ByName {
		text += " and later files of that name"
	}
	text += " until " + l.Expires.Local().Format("2006-01-02 15:04 MST")
	if l.Locked {
		text += ", with the password"
	}
	return command.Clean(text)
}

func shareList(o *options) *cobra.Command {
	return &cobra.Command{
		Use: "ls", Short: "List all links, and say why one no longer works", Args: cobra.NoArgs,
		Example: "  honeyant share ls",
		RunE: func(cmd *cobra.Command, _ []string) error {
			b, err := o.siteClient(cmd.Context())
			if err != nil {
				return err
			}
			mount := append(b.mounts, "")[0]
			list, err := b.listLinks(cmd.Context(), mount)
			if err != nil {
				return err
			}
			if o.json {
				return command.PrintJSON(os.Stdout, map[string][]listedLink{"links": list})
			}
			showShares(os.Stdout, list, mount)
			return nil
		},
	}
}

func (b siteClient) listLinks(ctx context.Context, mount string) ([]listedLink, error) {
	all, err := b.links().List(ctx)
	if err != nil {
		return nil, err
	}
	states, err := b.links().States(ctx, mount, all)
	if err != nil {
		return nil, err
	}
	sites, err := b.list(ctx)
	list := []listedLink{}
	for i, l := range all {
		if !slices.ContainsFunc(sites, func(s storedSite) bool { return s.Dav == l.Drive }) {
			states[i] = links.NoDrive
		}
		if states[i] == links.Working && l.Kind == links.Collect && !l.Exposed {
			if site, _ := spec.Publisher(ctx, b.registry(), mount, l.Path); site != "" { // gateways judge each request
				states[i] = links.Served
			}
		}
		list = append(list, newListedLink(l, states[i]))
	}
	return list, err
}

// showShares does not wrap its lines: people copy them.
func showShares(w io.Writer, list []listedLink, mount string) {
	if len(list) == 0 {
		fmt.Fprintln(w, "The colony has no link. Make one with: honeyant share add PATH")
	}
	for _, l := range list {
		fmt.Fprintf(w, "%s\n  to %s\n", command.Clean(l.URL), l.grants(mount))
		if l.User != "" {
			fmt.Fprintf(w, "  made by %s\n", command.Clean(l.User))
		}
		if l.State != links.Working {
			fmt.Fprintf(w, "  %s\n", l.State.Text())
		}
	}
}

func shareRemove(o *options) *cobra.Command {
	return &cobra.Command{
		Use: "rm LINK", Short: "Revoke a link, and end its transfers", Args: cobra.ExactArgs(1),
		Long:    "LINK is the whole link, its token, or its id in `share ls --json`. The files stay.",
		Example: "  honeyant share rm https://files.example.org/.honeyant/link/TOKEN/",
		RunE: func(cmd *cobra.Command, args []string) error {
			id, err := linkID(args[0])
			if err != nil {
				return err
			}
			if err := (siteClient{call: o.client().Call}).links().Remove(cmd.Context(), id); err != nil {
				return err
			}
			return o.done("Revoked the link. Its transfers end within seconds.")
		},
	}
}

// linkID does not repeat what was typed: most of a token is a secret too.
func linkID(typed string) (string, error) {
	token := strings.TrimSpace(typed)
	if strings.Contains(token, links.Prefix) {
		token, _ = links.SplitPath(token)
		token, _, _ = strings.Cut(token, "?")
	}
	switch {
	case links.IsToken(token):
		return links.IDOf(token), nil
	case len(token) == len(links.IDOf("")) && strings.Trim(token, "0123456789abcdef") == "":
		return token, nil
	}
	return "", command.Usagef("that is no link; copy one from: honeyant share ls")
}
