//go:build linux && !desk

// This file defines `honeyant walls`, and names open directories for `status` and `doctor`. An open
// directory changes neither the colony's health nor their exit codes.

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/cmd/internal/console"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/hosting/convert"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/provision/doctor"
)

const (
	// glanceDeadline keeps a slow leader from delaying commands that are about something else.
	glanceDeadline  = 5 * time.Second
	glanceSnapshots = 20
	statusGaps      = 5
)

func newWalls(o *options) *cobra.Command {
	c := &cobra.Command{Use: "walls", Short: "Keep drives, PHP sites and services out of each other's files"}
	c.AddCommand(wallsList(o), wallsClose(o), wallsOpen(o), wallsOpenSnapshots(o))
	return c
}

func (b siteClient) mount() string { return cmp.Or(b.mounts...) }

func wallsList(o *options) *cobra.Command {
	return &cobra.Command{
		Use: "ls", Short: "Show who can reach the directories of sites and services", Args: cobra.NoArgs, Example: "  honeyant walls ls",
		RunE: func(cmd *cobra.Command, _ []string) error {
			b, err := o.siteClient(cmd.Context())
			if err != nil {
				return err
			}
			all, err := controller.ListWalls(cmd.Context(), b.call, controller.WallQuery{Mount: b.mount()})
			if err != nil {
				return err
			}
			return o.showWalls(b.mount(), all)
		},
	}
}

func (o *options) showWalls(mount string, all []controller.Wall) error {
	if o.json {
		return command.PrintJSON(os.Stdout, all)
	}
	if len(all) == 0 {
		fmt.Println("The colony has no drive, PHP site or service.")
		return nil
	}
	var rows [][]string
	for _, w := range all {
		names, state := slices.Clone(w.Drives), "closed"
		for _, s := range w.Sites {
			names = append(names, s.Name)
		}
		if len(w.Services) > 0 {
			names = append(names, "a service")
		}
		if port := w.OpenedPort(); port != 0 {
			state = fmt.Sprint("closed, but for the port ", port)
		}
		if len(w.Gaps) > 0 {
			state = "open"
		}
		rows = append(rows, []string{path.Join(mount, w.Path), strings.Join(names, ", "), fmt.Sprint(w.Owner), fmt.Sprintf("%04o", w.Mode), state})
	}
	command.PrintWideTable(os.Stdout, []string{"directory", "of", "owner", "mode", "wall"}, rows, "of")
	for _, gap := range controller.Gaps(all) {
		fmt.Println()
		command.PrintText(os.Stdout, "! ", gap.Sentence(mount)+".")
		fmt.Println(" ", command.Clean(gap.Do))
	}
	return nil
}

func wallsOpenSnapshots(o *options) *cobra.Command {
	return &cobra.Command{
		Use: "open-snapshots", Short: "Let ordinary users enter .snapshots again", Args: cobra.NoArgs,
		Long:    "A snapshot keeps the permissions that its files had when it was taken. So use this command only after the snapshots in which a closed directory is open are gone.",
		Example: "  honeyant walls open-snapshots",
		RunE: func(cmd *cobra.Command, _ []string) error {
			call := o.client().Call
			if err := api.SnapshotOpenMethod.Query(cmd.Context(), call, nil); err != nil {
				return err
			}
			warnOfGaps(cmd.Context(), call, "", func(_ controller.Wall, g controller.Gap) bool { return g.Step == controller.HideSnapshots })
			return o.done("Ordinary users can enter .snapshots.")
		},
	}
}

// glance has no answer for a client or an ordinary user.
func glance(ctx context.Context, call daemonCall, mount string) ([]controller.Wall, error) {
	ctx, cancel := context.WithTimeout(ctx, glanceDeadline)
	defer cancel()
	all, err := controller.ListWalls(ctx, call, controller.WallQuery{Mount: mount, Snapshots: glanceSnapshots})
	return all, cmp.Or(ctx.Err(), err)
}

func warnOfGaps(ctx context.Context, call daemonCall, mount string, counts func(controller.Wall, controller.Gap) bool) {
	all, _ := glance(ctx, call, mount) // status names them later
	for _, w := range all {
		for _, gap := range w.Gaps {
			if counts(w, gap) {
				printWarning(gap.Sentence(mount) + ". See: honeyant walls ls")
			}
		}
	}
}

// mendRestored follows a restore, which brings the owners of its snapshot back. before is the
// snapshot of what it has replaced, or "".
func (o *options) mendRestored(ctx context.Context, mount, restored, before string) {
	b := siteClient{call: o.client().Call, mounts: []string{mount}}
	if _, err := glance(ctx, b.call, mount); err != nil { // as on a client
		return
	}
	if before != "" {
		warnOfEndedLinks(ctx, b, path.Join("/", restored))
	}
	c, err := wallColony(ctx, b)
	if err == nil && c.Level >= feature.Conversion {
		err = convert.MendRestored(ctx, c, path.Join("/", restored), before)
	}
	if err != nil {
		printWarning("The restored files may have the wrong owner: " + err.Error())
	}
	warnOfGaps(ctx, o.client().Call, mount, func(w controller.Wall, g controller.Gap) bool {
		return (g.Step == controller.GiveUser || g.Step == controller.CloseTop) && controller.Within(w.Path, path.Join("/", restored))
	})
}

// openStatus is what status adds to the daemon's answer.
type openStatus struct {
	Open []controller.Gap `json:"open,omitempty"`
	// Conversion is set until that is done.
	Conversion *convert.Progress `json:"conversion,omitempty"`

	mount string
	late  bool
}

func findOpen(ctx context.Context, call daemonCall, s *api.Status) (found openStatus) {
	if s.Leader == "" || len(s.Sites)+len(s.Services) == 0 {
		return found
	}
	if len(s.Mounts) > 0 {
		found.mount = s.Mounts[0].Path
	}
	found.Conversion = pendingConversion(ctx, call)
	all, err := glance(ctx, call, found.mount)
	found.Open, found.late = controller.Gaps(all), errors.Is(err, context.DeadlineExceeded)
	return found
}

func (s openStatus) show(w io.Writer) {
	showPending(w, s.Conversion)
	for _, gap := range s.Open[:min(len(s.Open), statusGaps)] {
		console.Line(w, "open", "%s", command.Clean(gap.Sentence(s.mount)))
	}
	switch {
	case s.late:
		console.Line(w, "open", "not checked in time (honeyant walls ls)")
	case len(s.Open) > statusGaps:
		console.Line(w, "", "and %d more (honeyant walls ls)", len(s.Open)-statusGaps)
	case slices.ContainsFunc(s.Open, func(g controller.Gap) bool { return g.Step != controller.ByHand }):
		console.Line(w, "", "to close: %s", controller.CloseWallsCommand)
	case len(s.Open) > 0:
		console.Line(w, "", "what to do: honeyant walls ls")
	}
}

func (o *options) wallFindings(ctx context.Context) (found []doctor.Finding) {
	ctx, cancel := context.WithTimeout(ctx, glanceDeadline)
	defer cancel()
	b, err := o.siteClient(ctx)
	if err != nil { // doctor has said what is wrong with the daemon
		return nil
	}
	all, _ := glance(ctx, b.call, b.mount()) // the same
	for _, gap := range controller.Gaps(all) {
		found = append(found, doctor.Finding{Subject: "walls", Level: doctor.Note, Text: command.Clean(gap.Sentence(b.mount())), Mend: command.Clean(gap.Do)})
	}
	return found
}
