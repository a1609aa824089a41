// Package status puts the daemon's answers about the colony into words, for `honeyant status` and
// the commands that show a part of it.
//
// Invariant: it asks nobody, so each text follows from one answer.
package status

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/cmd/internal/console"
	"github.com/honeyant/honeyant/internal/human"
	"github.com/honeyant/honeyant/meta/timeouts"
)

// Health says whether the files are safe and people can work, and what to do.
func Health(w io.Writer, s *api.Status) {
	colour, coloured := command.Bad, command.Colours(w)
	switch {
	case s.Health == "ok" && s.Losses == 0 && !s.HasDamage() && s.Availability.Sites.Unknown+s.Availability.Services.Unknown == 0:
		colour = command.Good
	case s.Health == "ok", s.Health == "degraded":
		colour = command.Warn
	}
	if coloured {
		fmt.Fprint(w, colour)
	}
	command.PrintText(w, "", s.Headline)
	if coloured {
		fmt.Fprint(w, command.Plain)
	}
	showFindings(w, s)
}

// showFindings lists what is the matter, the worst first.
func showFindings(w io.Writer, s *api.Status) {
	for _, f := range s.Findings {
		sign, colour := "! ", command.Warn
		switch f.Level {
		case "notice":
			sign, colour = "- ", command.Good
		case "critical":
			colour = command.Bad
		}
		fmt.Fprintln(w)
		title := f.Title
		if !f.Since.IsZero() && f.Away != "" {
			title = strings.TrimSuffix(title, ".") + " since " + f.Since.Local().Format("2 January 15:04") + "."
		}
		command.PrintText(w, command.Paint(w, colour, sign), title)
		if f.Cause != "" {
			command.PrintText(w, "  ", f.Cause)
		}
		if f.Do != "" {
			command.PrintText(w, "  ", "What to do: "+f.Do)
		}
	}
}

// Colony prints the leader's figures.
func Colony(w io.Writer, s *api.Status) {
	used := human.Size(s.Bytes.Used) + " used"
	divided := s.Bytes.Files+s.Bytes.Snapshots+s.Bytes.Waste > 0 // not if the trash is all, or no leader answers
	if s.Bytes.Trash > 0 && !divided {
		used += " (" + human.Size(s.Bytes.Trash) + " by the trash)"
	}
	console.Line(w, "space", "%s, %s available of %s", used, human.Size(s.Bytes.Available), human.Size(s.Bytes.Capacity))
	if b := &s.Bytes; divided {
		console.Line(w, "", "files %s, trash %s, snapshots %s, waste %s (before compression)", human.Size(b.Files), human.Size(b.Trash), human.Size(b.Snapshots), human.Size(b.Waste))
	}
	if b := &s.Balance; b.Bytes > 0 {
		text := human.Size(b.Bytes) + " move to emptier machines or other zones"
		if b.Paused {
			text += "; paused (honeyant worker resume balance)"
		} else if b.ETASeconds > 0 {
			text += ", for about " + human.Duration(console.Seconds(b.ETASeconds))
		}
		console.Line(w, "", "%s", text)
	}
	Buckets(w, s.Buckets)
	Links(w, s.Links)
	Far(w, s.Far)
	showOffSite(w, s)
	console.Line(w, "chunks", "%d, %d short of copies, %d unreadable now", s.Chunks.Total, s.Chunks.UnderReplicated, s.Chunks.Lost)
	if c := &s.Chunks; c.Sparse+c.Rewritten > 0 {
		console.Line(w, "", "%d sparse, %s reclaimable by compaction; %d compacted under this leader, %s freed",
			c.Sparse, human.Size(c.Unused), c.Rewritten, human.Size(c.Freed))
		if c.Stuck != "" {
			console.Line(w, "", "compaction is blocked: %s", c.Stuck)
		}
	}
	if !s.MetadataAgreed.IsZero() {
		console.Line(w, "agreed", "the machines that answered had the same metadata %s ago", human.Duration(max(0, time.Since(s.MetadataAgreed))))
	}
	if b := s.Backup; b != nil {
		console.Line(w, "backup", "metadata saved %s ago on %d stores, %s", human.Duration(console.Seconds(b.AgeSeconds)), b.Copies, human.Size(b.Bytes))
		if b.Warning != "" {
			console.Line(w, "", "%s", b.Warning)
		}
	} else {
		console.Line(w, "backup", "no metadata backup yet")
	}
	if s.Drill != nil {
		console.Line(w, "drill", "%s", drillText(s.Drill))
	}
	showSilence(w, s.Patience)
	if n := &s.Snapshots; n.Count > 0 {
		count := "1 snapshot"
		if n.Count > 1 {
			count = fmt.Sprintf("%d snapshots", n.Count)
		}
		console.Line(w, "kept", "%s of %s, the newest %s old (honeyant snapshot ls)", count, console.CountText(n.Inodes), human.Duration(time.Since(n.Newest)))
	}
}

// Leases tells what this node may do without asking the leader, and what it has not told it
// yet.
func Leases(w io.Writer, m *api.MountStatus) {
	console.Line(w, "leases", "%d files and directories for this node alone, %d shared; %d recalled so far", m.HeldInodes, m.SharedInodes, m.RecalledInodes)
	journal := "empty"
	if m.JournalRecords > 0 {
		journal = fmt.Sprintf("%d changes (%s) not yet sent to the leader, the oldest %s old",
			m.JournalRecords, human.Size(m.JournalBytes), human.Duration(console.Seconds(m.JournalAgeSeconds)))
	}
	if m.SlowestFlush > 0 {
		journal += "; slowest flush so far " + human.Duration(console.Seconds(m.SlowestFlush))
	}
	console.Line(w, "journal", "%s", journal)
	if m.LostChanges > 0 {
		console.Line(w, "", "%d local changes were lost to conflicts during a disconnection or could not be committed; see the log", m.LostChanges)
	}
}

// drillText is the last drill in a line of status.
func drillText(d *api.DrillStatus) string {
	const day = "2 January 2006"
	at := d.At.Local().Format(day)
	switch d.State {
	case api.VerifyOK:
		return fmt.Sprintf("passed on %s, the next on %s", at, d.Next.Local().Format(day))
	case api.VerifyFailed:
		return fmt.Sprintf("FAILED on %s (honeyant backup verify)", at)
	}
	return fmt.Sprintf("not complete on %s (honeyant backup verify)", at)
}

// Patience explains the setting.
func Patience(w io.Writer, s *api.PatienceStatus) {
	if s.Seconds == 0 {
		command.Printf(w, "Patience is off: a silent machine can lose its locks after %s.\n", timeouts.Usual)
	} else {
		command.Printf(w, "A silent machine keeps its leases, locks, directories and services for %s.\n", console.Seconds(s.Seconds))
		command.Printf(w, "One that really fails can hold up the others for that long.\n")
	}
	command.Printf(w, "Silence: %s.\n", longestSilenceText(s.Longest))
	if s.AdvisedSeconds > 0 {
		command.Printf(w, "To outlast this week's brief silences: honeyant patience %s\n", console.Seconds(s.AdvisedSeconds))
	}
}

// showSilence prints the line of `status`.
func showSilence(w io.Writer, s *api.PatienceStatus) {
	if s == nil {
		return
	}
	setting := "off"
	if s.Seconds > 0 {
		setting = console.Seconds(s.Seconds).String()
	}
	console.Line(w, "silence", "%s; patience %s", longestSilenceText(s.Longest), setting)
}

func longestSilenceText(s *api.SilenceStatus) string {
	if s == nil {
		return "none recorded this week"
	}
	age := max(0, time.Since(s.Ended))
	return fmt.Sprintf("the week's longest was %s, of %s, %s ago", human.Duration(console.Seconds(s.Seconds)), human.Machine(s.Node, s.Name), human.About(age))
}
