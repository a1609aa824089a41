package kernelcache

// listNames reads each entry at another time, and may fail before any of them.
func (m *model) listNames(a Action) error {
	defer m.linger()
	for i, name := range []string{theName.Name, otherName.Name} {
		m.yield()
		if m.rng.IntN(8) == 0 {
			return errRefused
		}
		ino := m.world().child(name)
		if ino != 0 && !a.Emit(name, ino, uint64(i+1)<<61) {
			break
		}
	}
	return nil
}
