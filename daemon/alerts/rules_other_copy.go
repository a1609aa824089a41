package alerts

import "fmt"

// otherCopy tells of a bucket that another copy of the colony has written to.
func (v *view) otherCopy(b *Bucket) {
	where := b.URL
	if b.Endpoint != "" {
		where += " --endpoint " + b.Endpoint
	}
	switch {
	case b.Overtaken:
		v.add(Finding{Key: "overtaken/" + b.Store.String(), Level: Critical, Effect: Weaker, Repeat: day,
			Title: fmt.Sprintf("Bucket %s has a backup that this colony has not made, so the colony only reads there.", b.Name),
			Over:  fmt.Sprintf("Bucket %s belongs to this colony again.", b.Name),
			Cause: "These machines were put back to a snapshot of their disks, or a copy of them runs elsewhere.",
			Do: fmt.Sprintf("If two copies run, shut one down. To get the bucket's newer files, stop these machines and run on a new one: "+
				"honeyant backup restore --from %s. To go on without those files: honeyant store add %s", where, where)})
	case !b.SparedUntil.IsZero() && !b.Trial:
		v.add(Finding{Key: "spared/" + b.Store.String(), Level: Notice, Shown: true,
			Title: fmt.Sprintf("Bucket %s was taken back, and keeps all file data until %s.", b.Name, b.SparedUntil.UTC().Format("2006-01-02 15:04 MST")),
			Do:    "If you miss files, restore the other copy's last backup with --at before then. To see its time, run on any machine of the colony: honeyant backup find --from " + where})
	}
}
