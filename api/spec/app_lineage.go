// This file tells the releases that went live from attempts that failed. Those take numbers too,
// but must not push a way back out.

package spec

import (
	"context"
	"slices"

	"github.com/honeyant/honeyant/api/registry"
)

// Lineage has the number of a release, and those of the kept ones that were live before it, the
// newest first.
type Lineage []int

// ListReleases returns those that an application has kept, the oldest first.
func ListReleases(ctx context.Context, colony registry.Client, app string) ([]ReleaseRecord, error) {
	return registry.ListJSON[ReleaseRecord](ctx, colony, ReleasePrefix(app))
}

// LineageOf takes the result of ListReleases.
func LineageOf(number int, kept []ReleaseRecord) (l Lineage) {
	for _, r := range slices.Backward(kept) {
		if r.Number == number {
			l, number = append(l, number), r.Previous
		}
	}
	return l
}

// HasAmongLast reports whether a release is one of so many newest.
func (l Lineage) HasAmongLast(count, number int) bool {
	return slices.Contains(l[:min(count, len(l))], number)
}
