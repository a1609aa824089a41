package retention

import (
	"context"
	"errors"
	"slices"

	"github.com/honeyant/honeyant"
)

// Marking enters a new point into the catalog, with one page in memory. It changes nothing for the
// older points, so it may end anywhere. The point is saved after it.
type Marking struct {
	c     *Catalog
	point *Point
	page  *page  // nil before the first chunk
	name  string // of that page
}

// Mark begins to enter a point whose number is above all others.
func (c *Catalog) Mark(p *Point) *Marking { return &Marking{c: c, point: p} }

// Add enters a replica if it lies in the point's stores. Chunks come in the order of their IDs.
func (m *Marking) Add(ctx context.Context, id honeyant.ChunkID, r honeyant.Replica) error {
	if !slices.Contains(m.point.Stores, r.Store) {
		return nil
	}
	name := pageName(id)
	if name < m.name {
		return honeyant.E("retention.Mark", honeyant.Internal, id.String(), errors.New("the chunks are out of order"))
	}
	if name > m.name {
		if err := m.finishBefore(ctx, name); err != nil {
			return err
		}
		p, err := m.c.load(id)
		if err != nil {
			return err
		}
		m.turnTo(p)
	}
	if i := m.page.find(id, r); i >= 0 {
		m.page.entries[i].until = 0
	} else {
		m.page.entries = append(m.page.entries, entry{last: id[lastByte], replica: r, from: m.point.Number})
	}
	return nil
}

// Finish notes that the point needs nothing else.
func (m *Marking) Finish(ctx context.Context) error { return m.finishBefore(ctx, pagePrefix+"~") }

// turnTo ends the entries of a page. Add opens those again that the point needs.
func (m *Marking) turnTo(p *page) {
	m.page, m.name = p, pageName(p.first)
	for i := range p.entries {
		if e := &p.entries[i]; e.until == 0 && slices.Contains(m.point.Stores, e.replica.Store) {
			e.until = m.point.Number
		}
	}
}

// finishBefore saves the present page, and those up to a name of which the point needs nothing.
func (m *Marking) finishBefore(ctx context.Context, name string) error {
	for ctx.Err() == nil {
		if m.page != nil {
			if err := m.c.save(ctx, m.page); err != nil {
				return err
			}
		}
		p, err := m.c.next(m.name)
		if p == nil || pageName(p.first) >= name {
			return err
		}
		m.turnTo(p)
	}
	return ctx.Err()
}
