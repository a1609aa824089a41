// Status, the alerts and the dashboard must name the same sizes and the same cause of a bucket's
// bill. So they share these types and their words.

package honeyant

import (
	"fmt"
	"time"
)

// BucketHoldings is all that a colony has in a bucket. It is zero before the first listing.
type BucketHoldings struct {
	Listed          time.Time `json:"listed"` // the uploads since then are counted too
	Bytes           int64     `json:"bytes"`
	HiddenBytes     int64     `json:"hidden_bytes"`               // of Bytes, old versions
	VersionsUnknown bool      `json:"versions_unknown,omitempty"` // the key may not list them
	BilledBytes     int64     `json:"billed_bytes"`               // with deleted objects that still cost
	ExpectedBytes   int64     `json:"expected_bytes"`             // to be billed at this pace

	ReplacedPerDay int64       `json:"replaced_bytes_per_day"`
	BilledDays     float64     `json:"billed_days"` // for so long a replaced byte costs
	Churn          BucketChurn `json:"churn,omitzero"`
}

// BucketChurn is where most data is replaced.
type BucketChurn struct {
	Path   string    `json:"path"`            // of a directory, from the colony's root
	Policy string    `json:"policy"`          // the key that sends its data to the bucket
	Often  bool      `json:"often,omitempty"` // it is replaced within minutes
	Found  time.Time `json:"found"`
}

// Remedy names the setting that lowers the cost, or nothing.
func (c BucketChurn) Remedy(bucket string) string {
	const set = "its policy"
	switch {
	case c.Policy == "far" && c.Often:
		return `copy it less often, with a longer far_every in honeyant.toml, such as "10m"; or not at all, with far=off in ` + set
	case c.Policy == "far":
		return "leave it out, with far=off in " + set
	case c.Policy == "bucket":
		return fmt.Sprintf("copy it less often, with bucket=off far=%s in %s", bucket, set)
	case c.Policy == "placement":
		return "keep it on the machines, with placement=spread in " + set
	case c.Policy == "tier":
		return "move it later, with a longer after= in " + set
	}
	return ""
}
