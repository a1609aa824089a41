package backup

import (
	"bytes"
	"errors"
	"fmt"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
)

// A label is a further chunk of a recovery point. It says that the place keeps the point's file
// data. Other old backups are there only because newer ones build on them.
const (
	magicLabel = "HNYBKLBL"
	labelPart  = maxParts
)

func labelFields(numbers *[]uint32) func(*wire.Codec) {
	return func(c *wire.Codec) {
		wire.Slice(c, numbers, maxParts, func(c *wire.Codec, n *uint32) { wire.Uint(c, n) })
	}
}

// Label returns the chunk that marks a recovery point as kept. It names all kept points of the
// place, because a locked bucket may refuse to delete the labels of the others.
func (p *Point) Label(kept []uint32) (honeyant.ChunkID, []byte) {
	return chunkID(p.Holds.Incarnation, p.Number, labelPart), append([]byte(magicLabel), wire.Marshal(labelFields(&kept))...)
}

// label returns the numbers in a backup's label, or nil if it has none that can be read.
func (f *Found) label() []uint32 {
	for _, p := range f.parts[labelPart] {
		raw := make([]byte, p.info.Sum.Length)
		if _, err := p.store.ReadAt(p.info.ID, p.info.Generation, raw, 0); err != nil {
			continue
		}
		var numbers []uint32
		if fields, ok := bytes.CutPrefix(raw, []byte(magicLabel)); ok && wire.Unmarshal(fields, labelFields(&numbers)) == nil {
			return numbers
		}
	}
	return nil
}

// AsOf returns the backups that restore the files of a time or an earlier one, the best first:
// the kept points, and the newest backup of each incarnation. For the zero time it returns all.
// found is newest first. Errors: NotExist.
func AsOf(found []*Found, at time.Time) ([]*Found, error) {
	if at.IsZero() || len(found) == 0 {
		return found, nil
	}
	var fit []*Found
	oldest := found[0]
	seen := map[uint32]bool{}
	for _, f := range found {
		newest := !seen[f.Holds.Incarnation]
		seen[f.Holds.Incarnation] = true
		switch {
		case !newest && !f.Kept:
		case !f.Made.After(at):
			fit = append(fit, f)
		case f.Missing == 0:
			oldest = f
		}
	}
	if len(fit) > 0 {
		return fit, nil
	}
	const layout = time.DateTime
	text := fmt.Sprintf("no recovery point is as old as %s; the oldest is of %s", at.Local().Format(layout), oldest.Made.Local().Format(layout))
	if !oldest.Kept {
		text += ", since only a far copy keeps older ones"
	}
	return nil, honeyant.E("backup.AsOf", honeyant.NotExist, "", errors.New(text))
}
