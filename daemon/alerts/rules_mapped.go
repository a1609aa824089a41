package alerts

// Mappings on two machines are not coherent, and the kernel tells of one only when it writes a page
// back. By then nothing can be refused, so people are told.

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/parse"
)

// Mapping is a file whose mapped pages a machine has written without a lock. Its times count back
// from Facts.Told, so clocks need not agree.
type Mapping struct {
	Ino    honeyant.Ino  `json:"inode"`
	Dir    honeyant.Ino  `json:"dir,omitempty"`
	Name   string        `json:"name,omitempty"`
	Opened time.Duration `json:"opened_ns"`
	Wrote  time.Duration `json:"wrote_ns"`            // the last time
	Closed time.Duration `json:"closed_ns,omitempty"` // 0: it is open
}

// A hand-over is no overlap, although answers take time and a close is noted late.
const (
	openMargin  = 100 * time.Millisecond
	closeMargin = time.Second
)

// Later returns the Mapping with times that count back from a later moment.
func (m *Mapping) Later(by time.Duration) Mapping {
	later := *m
	later.Opened, later.Wrote = m.Opened+by, m.Wrote+by
	if m.Closed != 0 {
		later.Closed += by
	}
	return later
}

// Overlaps reports whether one of two machines wrote while the other had the file open.
func (m *Mapping) Overlaps(other *Mapping) bool {
	return m.Ino == other.Ino && (m.openAt(other.Wrote) || other.openAt(m.Wrote))
}

func (m *Mapping) openAt(ago time.Duration) bool {
	return m.Opened-openMargin > ago && (m.Closed == 0 || ago > m.Closed+closeMargin)
}

// Mappings lists the machine's mappings.
func (f *Facts) Mappings() []Mapping {
	if f == nil || f.Mapped == nil {
		return nil
	}
	return *f.Mapped
}

// MappedFile is a file whose Mappings overlap.
type MappedFile struct {
	Path     string
	Ino      honeyant.Ino
	Machines []honeyant.NodeID
}

const mappedKey = "files/mapped"

// mayHideMappings reports whether a machine has told nothing, and may soon do so again. One that
// stays away must not keep the alert for ever.
func (m *Machine) mayHideMappings() bool {
	return cmp.Or(m.Latest, m.Facts) == nil && (m.State == honeyant.NodeUp || m.Spared > 0)
}

func (v *view) mapped() {
	if len(v.Mapped) == 0 {
		if v.standing(mappedKey) && slices.ContainsFunc(v.Machines, func(m Machine) bool { return m.mayHideMappings() }) {
			v.add(Finding{Key: mappedKey, Keep: true})
		}
		return
	}
	var names, machines []string
	for _, f := range v.Mapped[:min(len(v.Mapped), namedWaiting)] {
		names = append(names, parse.Clean(f.Path))
	}
	if more := len(v.Mapped) - len(names); more > 0 {
		names = append(names, fmt.Sprintf("%d more", more))
	}
	for i := range v.Machines {
		m := &v.Machines[i]
		if slices.ContainsFunc(v.Mapped, func(f MappedFile) bool { return slices.Contains(f.Machines, m.ID) }) {
			machines = append(machines, m.displayName())
		}
	}
	v.add(Finding{Key: mappedKey, Level: Warning, Effect: Failing, Repeat: day, Stage: len(v.Mapped),
		Over:  "No file is written through mappings on several machines any more.",
		Title: "Several machines write the same file through memory mappings, and may undo each other's changes.",
		Cause: fmt.Sprintf("Programs on %s have written %s without a lock that carries the pages. LMDB and Berkeley DB do that.", and(machines), and(names)),
		Do:    "Use it on one machine at a time, and check its data: honeyant help databases#programs-that-map-their-files"})
}
