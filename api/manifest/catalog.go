package manifest

import (
	"slices"
	"strings"
)

// Catalog finds entries by their paths. A map would take twice their memory. The zero value is
// empty.
type Catalog struct {
	entries []Entry
	order   []int32
}

// CatalogOf takes entries that have different paths, and that do not change afterwards.
func CatalogOf(entries []Entry) Catalog {
	c := Catalog{entries, make([]int32, len(entries))}
	for i := range c.order {
		c.order[i] = int32(i)
	}
	slices.SortFunc(c.order, func(a, b int32) int { return strings.Compare(entries[a].Path, entries[b].Path) })
	return c
}

// Entries returns them in their own order.
func (c Catalog) Entries() []Entry { return c.entries }

// Find returns the entry of a path.
func (c Catalog) Find(name string) (e Entry, found bool) {
	at, found := slices.BinarySearchFunc(c.order, name, func(i int32, name string) int { return strings.Compare(c.entries[i].Path, name) })
	if found {
		e = c.entries[c.order[at]]
	}
	return e, found
}

// Has reports whether it has that very entry.
func (c Catalog) Has(e Entry) bool {
	other, found := c.Find(e.Path)
	return found && other == e
}
