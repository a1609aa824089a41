package users

import (
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api/accounts"
)

// Scope limits an S3 key. In the file it follows the secret, as in ":ro" or ":rw/photos/backup".
// The zero Scope allows everything.
type Scope struct {
	Buckets  []string `json:"buckets,omitempty"` // none: all
	ReadOnly bool     `json:"read_only,omitempty"`
}

// Reaches reports whether the key may use a bucket.
func (s Scope) Reaches(bucket string) bool {
	return len(s.Buckets) == 0 || slices.Contains(s.Buckets, bucket)
}

// Validate refuses names that cannot be buckets, or that the file cannot hold.
func (s Scope) Validate() error { return accounts.ValidBuckets(s.Buckets) }

func (s Scope) encode() string {
	mode := "rw"
	if s.ReadOnly {
		mode = "ro"
	}
	return strings.Join(append([]string{mode}, s.Buckets...), "/")
}

func parseScope(text string) (Scope, bool) {
	parts := strings.Split(text, "/")
	s := Scope{Buckets: parts[1:], ReadOnly: parts[0] == "ro"}
	return s, (s.ReadOnly || parts[0] == "rw") && s.Validate() == nil
}
