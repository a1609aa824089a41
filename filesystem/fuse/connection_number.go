package fuse

// Connection returns the number of the mount's connection, which is the minor one of its device.
func (m *Mount) Connection() uint32 { return m.minor }
