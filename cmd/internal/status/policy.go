// This file prints a policy, and marks the parts that are automatic, inherited or cannot be met.

package status

import (
	"fmt"
	"io"
	"strings"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/cmd/internal/console"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/human"
)

// Policy prints what holds at a path, and what that means.
func Policy(w io.Writer, p *api.PolicyStatus) {
	copies := fmt.Sprint(p.Copies)
	switch {
	case p.Auto:
		copies += " (auto)"
	case p.Asked > p.Copies:
		copies += fmt.Sprintf(" (%d are asked for)", p.Asked)
	}
	placement := p.Placement
	if len(p.Stores) > 0 {
		placement += ":" + strings.Join(p.Stores, ",")
	}
	if p.Bucket != "" {
		placement += " bucket=" + p.Bucket
	}
	if p.Tier != "" {
		placement += " tier=" + p.Tier + " after=" + config.DurationText(console.Seconds(p.AfterSeconds))
	}
	if p.Far != "" {
		placement += " far=" + p.Far
	}
	for _, key := range p.Off {
		placement += " " + key + "=off"
	}
	least := fmt.Sprint(p.MinCopies)
	if p.MinAuto {
		least = "auto"
	}
	origin := "set at " + p.From
	if p.From == "default" {
		origin = "by default"
	}
	command.Printf(w, "copies=%s min_copies=%s placement=%s, %s\n", copies, least, placement, origin)
	for _, key := range p.Inherited {
		command.Printf(w, "%s= is inherited from further up.\n", key)
	}
	if p.Trash != "" {
		command.Printf(w, "trash=%s\n", p.Trash)
	}
	if p.Names != "" {
		command.Printf(w, "names=%s\n", p.Names)
	}
	showRemarks(w, p)
}

// showRemarks prints what a policy does not reach, and what it means.
func showRemarks(w io.Writer, p *api.PolicyStatus) {
	if len(p.Unreached) > 0 {
		fmt.Fprintln(w, "The change does not reach these directories below:")
	}
	for _, u := range p.Unreached {
		text := u.Path + " keeps " + strings.Join(u.Keeps, " ")
		if u.Reason != "" {
			text += " (" + u.Reason + ")"
		}
		command.Printf(w, "  %s\n", text)
	}
	if p.MoreUnreached > 0 {
		fmt.Fprintf(w, "  and %d more\n", p.MoreUnreached)
	}
	for _, note := range p.Notes {
		command.Printf(w, "%s\n", note)
	}
}

// PolicyCost says what a policy does to the files that exist.
func PolicyCost(c *api.PolicyCost) string {
	text := "No existing data is copied or removed."
	if c.CopiedBytes+c.DroppedBytes > 0 || c.Partial {
		text = fmt.Sprintf("Existing files: %d (%s). Copies to make: %s. Copies to remove: up to %s. Copies of each file afterwards: %d.",
			c.Files, human.Size(int64(c.Bytes)), human.Size(int64(c.CopiedBytes)), human.Size(int64(c.DroppedBytes)), c.Policy.Copies)
	}
	if c.Partial {
		text += "\nThe directory is large: this counts only a part of it."
	}
	var remarks strings.Builder
	showRemarks(&remarks, &c.Policy)
	return strings.TrimSuffix(text+"\n"+remarks.String(), "\n")
}
