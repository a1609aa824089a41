package metacache

import "github.com/honeyant/honeyant"

// reservedInodes are inode numbers that the leader has reserved for this session.
type reservedInodes struct {
	next, end honeyant.Ino
	ranges    []inodeRange // all ranges that the session has received
}

// inodeRange is [from, to).
type inodeRange struct{ from, to honeyant.Ino }

func (n *reservedInodes) left() int { return int(n.end - n.next) }

// take returns the next number. At least one must be left.
func (n *reservedInodes) take() uint64 {
	n.next++
	return uint64(n.next - 1)
}
