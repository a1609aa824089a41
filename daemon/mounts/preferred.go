package mounts

// Preferred returns the mount for containers, or "" if there is none and none is coming. That is
// last if it is still there, otherwise the first one, and one made with --once only as a last
// resort.
func (m *Table) Preferred(last string) (path string, mounted bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	best := 0
	consider := func(p string, lasting bool) {
		rank := 1
		if p == last {
			rank = 3
		} else if lasting {
			rank = 2
		}
		if rank > best || rank == best && p < path {
			path, best = p, rank
		}
	}
	for p, one := range m.list {
		consider(p, !one.once)
	}
	for p, w := range m.wanted {
		consider(p, !w.taken)
	}
	return path, m.list[path] != nil
}
