package mounts

import "context"

// Devices returns the minor device numbers of all mounts that programs may have, also of those that
// were taken off their paths, and of those that the last daemon has left.
func (m *Table) Devices(ctx context.Context) (minors []uint32, _ error) {
	if err := m.enter(ctx); err != nil { // a mount that is being resumed is in no list
		return nil, err
	}
	defer m.opening.Give()
	m.outliving.mu.Lock()
	for _, h := range m.outliving.left {
		minors = append(minors, h.Connection())
	}
	m.outliving.mu.Unlock()
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, one := range m.list {
		minors = append(minors, one.fuse.Connection())
	}
	for one := range m.apart {
		minors = append(minors, one.fuse.Connection())
	}
	return minors, nil
}
