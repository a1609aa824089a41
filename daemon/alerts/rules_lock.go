package alerts

import (
	"fmt"
	"slices"
	"time"
)

// BucketLock is how a bucket's Object Lock stands.
type BucketLock struct {
	Until   time.Time // zero: not all is locked
	Late    bool      // the renewal
	Problem string
}

// bucketLock is about locks that are not renewed.
func (v *view) bucketLock(b *Bucket) {
	if b.ReadOnly {
		v.add(Finding{Key: "read-only/" + b.Store.String(), Level: Warning, Effect: Weaker, Hold: time.Minute, Repeat: day,
			Title: fmt.Sprintf("This colony only reads bucket %s.", b.Name), Over: fmt.Sprintf("The colony no longer only reads bucket %s.", b.Name),
			Cause: "The restore could not write there. The bucket gets no new files or backups, and no lock there is renewed.",
			Do:    "Run honeyant store add with a key that may write. Or add another bucket, name it in the policies, and remove this one."})
	}
	f := Finding{Key: "lock/" + b.Store.String(), Level: Warning, Repeat: day,
		Title: fmt.Sprintf("The locks in bucket %s are not being renewed.", b.Name), Over: fmt.Sprintf("No renewal of locks is pending in bucket %s.", b.Name)}
	switch {
	case b.Lock.Problem != "":
		f.Effect, f.Hold = Weaker, 15*time.Minute
		f.Cause = fmt.Sprintf("The leader reports: %s. ", b.Lock.Problem)
		f.Do = "Check the bucket's default retention and the key's rights for Object Lock. Then run honeyant store add again."
	case b.Lock.Late:
		f.Hold = 3 * time.Hour
		f.Title = fmt.Sprintf("Not all objects in bucket %s are locked for long enough yet.", b.Name)
		f.Do = "See whether the job lock runs: honeyant worker ls"
	default:
		return
	}
	if b.Lock.Until.IsZero() {
		f.Cause += "Somebody with the colony's key may be able to erase the bucket."
	} else {
		f.Cause += fmt.Sprintf("Its present contents stay locked until %s.", b.Lock.Until.Format(time.DateOnly))
	}
	v.add(f)
}

func (b *Bucket) onlyRead() bool { return b.Trial || b.ReadOnly }

// onlyReads reports whether a far place is a bucket that gets no copies, as another finding says.
func (v *view) onlyReads(f *Far) bool {
	return f.Kind == "bucket" && slices.ContainsFunc(v.Buckets, func(b Bucket) bool { return b.Name == f.Name && b.onlyRead() })
}
