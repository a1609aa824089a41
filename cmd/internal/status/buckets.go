// This file prints each bucket's size beside what it bills, and explains the difference. An object
// lock is shown only if the colony could confirm it.

package status

import (
	"fmt"
	"io"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/cmd/internal/console"
	"github.com/honeyant/honeyant/internal/human"
)

// Buckets prints what each bucket stores and costs.
func Buckets(w io.Writer, buckets []api.BucketStatus) {
	for _, b := range buckets {
		text := fmt.Sprintf("%s (%s): %s stored", b.Name, b.URL, human.Size(b.StoredBytes))
		if b.PendingBytes > 0 {
			text += fmt.Sprintf(", %s to upload", human.Size(b.PendingBytes))
		}
		if b.BackupAge == nil {
			text += ", no backup yet"
		} else {
			text += fmt.Sprintf(", backup %s old", human.Duration(console.Seconds(*b.BackupAge)))
		}
		console.Line(w, "bucket", "%s", text)
		showHoldings(w, &b)
		console.Line(w, "", "this month %d writes, %d reads, %s downloaded", b.Usage.Writes, b.Usage.Reads, human.Size(b.Usage.Downloaded))
		if b.Cost != nil {
			console.Line(w, "", "about %s", b.Cost.String())
		}
		if b.Projected != nil {
			console.Line(w, "", "a month at this pace: %s", b.Projected.String())
		}
		Lock(w, &b)
		if b.KeepsVersions {
			console.Line(w, "", "it %s", keepsVersions)
		}
	}
}

// Links prints the use of the linked buckets.
func Links(w io.Writer, links []api.LinkUsage) {
	for _, l := range links {
		console.Line(w, "link", "%s", l.Name)
		text := fmt.Sprintf("this month %d listings, %d reads, %s downloaded", l.Usage.Writes, l.Usage.Reads, human.Size(l.Usage.Downloaded))
		if l.Cost != nil {
			text += ": about " + l.Cost.Total.Rounded()
		}
		console.Line(w, "", "%s", text)
	}
}

const keepsVersions = "keeps old versions of deleted objects, which cost money: let the key delete versions, or add a lifecycle rule that expires them"

// showHoldings says what a bucket holds besides the present files, and what it will hold.
func showHoldings(w io.Writer, b *api.BucketStatus) {
	h := &b.Holdings
	if h.Listed.IsZero() {
		console.Line(w, "", "backups, the past and old versions are not counted yet")
		return
	}
	text := fmt.Sprintf("it holds %s with backups and the past", human.Size(h.Bytes))
	if h.HiddenBytes > 0 {
		text += fmt.Sprintf(", %s of that in old versions", human.Size(h.HiddenBytes))
	}
	if h.BilledBytes > h.Bytes {
		text += fmt.Sprintf("; %s is billed", human.Size(h.BilledBytes))
	}
	console.Line(w, "", "%s", text)
	if h.VersionsUnknown && (b.KeepsVersions || b.Lock != nil) {
		console.Line(w, "", "old versions are not counted: the key lacks s3:ListBucketVersions")
	}
	if h.ExpectedBytes > h.BilledBytes+h.BilledBytes/10 {
		console.Line(w, "", "%s a day is replaced, and billed for %.0f days: that grows to %s", human.Size(h.ReplacedPerDay), h.BilledDays, human.Size(h.ExpectedBytes))
	}
	if h.Churn.Path != "" {
		console.Line(w, "", "most is replaced in %s (honeyant help buckets#costs)", h.Churn.Path)
	}
}

const lockUnknown = "its key may not ask whether the bucket has it (honeyant help object-lock#rights)"

// Lock says whether a bucket withstands somebody who has the colony's keys.
func Lock(w io.Writer, b *api.BucketStatus) {
	switch l := b.Lock; {
	case b.Trial, b.ReadOnly:
		console.Line(w, "", "this colony only reads it")
	case l == nil && b.LockUnknown:
		console.Line(w, "", "the colony uses no Object Lock there: %s", lockUnknown)
	case l != nil && l.Mode == "":
		console.Line(w, "", "the colony cannot lock its objects there: %s", l.Problem)
	case l == nil:
		console.Line(w, "", "the colony uses no Object Lock there (honeyant help object-lock)")
	case l.Until.IsZero():
		console.Line(w, "", "uploads are locked in %s mode; older objects may not be yet", l.Mode)
	default:
		console.Line(w, "", "locked in %s mode since %s; its present contents until %s", l.Mode, l.Since.Format(time.DateOnly), l.Until.Format(time.DateOnly))
		if l.Late {
			console.Line(w, "", "the locks are still to be extended for the days of honeyant backup keep")
		}
	}
	if b.DeletionRefused != "" {
		console.Line(w, "", "it takes uploads, but keeps deleted data: %s", b.DeletionRefused)
	}
}

// AddedBucket says what `store add` has found, and what to do next.
func AddedBucket(w io.Writer, b *api.BucketStatus) {
	if b.Overtaken {
		command.Printf(w, "%s answers, but has a backup that this colony has not made, so the colony only reads there. "+
			"honeyant status shows how to get those files. To go on without them, run this command again.\n", b.URL)
		return
	}
	if b.MovedFrom != "" {
		rest := "The old one does not answer, so run honeyant fsck to see whether the copy is complete."
		if b.MovingFrom != "" {
			rest = "What the copy lacks is being fetched from the old one. Keep that until honeyant status stops saying so."
		}
		command.Printf(w, "The store %q has moved from %s to %s. %s\n", b.Name, b.MovedFrom, b.URL, rest)
		return
	}
	command.Printf(w, "%s works and is the store %q. To use it for a directory:\n\n", b.URL, b.Name)
	for _, use := range [][2]string{{"bucket=%s", "keep one copy there"}, {"far=%s", "make a further copy there later"}, {"tier=%s after=30d", "move unread files there"}, {"placement=pinned:%s", "keep files only there"}} {
		fmt.Fprintf(w, "  honeyant policy set DIR %-*s # %s\n", len(b.Name)+18, fmt.Sprintf(use[0], b.Name), use[1])
	}
	command.Printf(w, "\nIf all machines are lost, only the recovery key can open the bucket. Print it now and keep it outside the colony:\n\n  honeyant store key\n")
	showAddedLock(w, b)
	if b.KeepsVersions && b.LockUnknown {
		command.Printf(w, "If not: the bucket %s.\n", keepsVersions)
	} else if b.KeepsVersions {
		command.Printf(w, "\nThe bucket %s.\n", keepsVersions)
	}
	if b.Cost == nil {
		command.Printf(w, UnknownPrices)
	}
}

func showAddedLock(w io.Writer, b *api.BucketStatus) {
	if l := b.Lock; l != nil && l.Mode == "" {
		command.Printf(w, "\nThe colony cannot lock its objects there: %s.\n", l.Problem)
	} else if l != nil {
		command.Printf(w, "\nThe bucket has a default retention, so the colony keeps its objects locked in %s mode.\n", l.Mode)
	} else if b.LockUnknown && b.KeepsVersions {
		command.Printf(w, "\nThe colony uses no Object Lock there: %s. If the bucket has it, give the key those rights, and run this again.\n", lockUnknown)
	}
	if b.DeletionRefused != "" {
		command.Printf(w, "\nDeleted data will stay in the bucket: %s.\n", b.DeletionRefused)
	}
}

// UnknownPrices follows a bucket whose provider is not in the price table.
const UnknownPrices = "\nThis provider's prices are unknown. To see costs, run this again with --plan.\n"
