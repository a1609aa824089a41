package nfs

import (
	"math"
	accounts "os/user"
	"strconv"
	"strings"
)

// macGroups have other numbers on Linux, or none. A Mac sends their names, and expects its own
// numbers back.
var macGroups = map[string]string{"wheel": "0", "staff": "20", "admin": "80"}

// parseID reads a user or group. Linux and libnfs send numbers. A Mac sends NAME or NAME@DOMAIN,
// which is looked up among this machine's accounts.
func (c *compound) parseID(text string, group bool) (uint32, error) {
	name, _, _ := strings.Cut(text, "@")
	number := name
	switch {
	case strings.Trim(name, "0123456789") == "":
	case name == "nobody":
		return nobody, nil
	case group && macGroups[name] != "":
		number = macGroups[name]
	case group:
		if g, err := accounts.LookupGroup(name); err == nil {
			number = g.Gid
		}
	default:
		if u, err := accounts.Lookup(name); err == nil {
			number = u.Uid
		}
	}
	id, err := strconv.ParseUint(number, 10, 32)
	if err == nil && id != math.MaxUint32 {
		return uint32(id), nil
	}
	c.s.mu.Lock()
	defer c.s.mu.Unlock()
	c.s.warn("NFS: a client named a user or group that this machine does not know; add it here, with the client's number",
		"from", c.conn.peer.Addr(), "name", text[:min(len(text), 64)])
	return 0, errBadOwner
}
