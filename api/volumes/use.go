package volumes

import (
	"context"

	"github.com/honeyant/honeyant/internal/lazyregexp"
)

// Need is what a machine's use of a volume demands. A higher one includes the lower.
type Need int

const (
	// Nothing means that the machine does not use the volume.
	Nothing Need = iota
	// Presence means that the volume must not be removed.
	Presence
	// Ownership means that the machine must not release it either, if it is the owner.
	Ownership
)

// Use is a machine's answer to "is the volume in use?". It comes from three signs: the uses that
// the Docker engine has announced, the mounts in all namespaces, and the open files.
type Use struct {
	Need Need   `json:"need"`
	By   string `json:"by,omitempty"` // for people, such as "a container"
}

// Or returns the use that needs more.
func (u Use) Or(other Use) Use {
	if other.Need > u.Need {
		return other
	}
	return u
}

// UseBy returns the use by something that can write, or only read.
func UseBy(what string, writes bool) Use {
	if writes {
		return Use{Ownership, what}
	}
	return Use{Presence, what}
}

// Enter tells the colony that this machine uses a volume. One of the signs of Use must show that
// already: then either a removal fails, or Enter does, with NotExist.
func (c *Client) Enter(ctx context.Context, name string) error {
	return EnterMethod.Call(ctx, c.daemon.Call, Request{Name: name}, nil)
}

// Leave returns what still uses a volume on this machine. If nothing does, it undoes Enter.
func (c *Client) Leave(ctx context.Context, name string) (left Use, err error) {
	err = LeaveMethod.Call(ctx, c.daemon.Call, Request{Name: name}, &left)
	return left, err
}

// IsClaim reports whether a volume belongs to Kubernetes, which names it after the claim's UID.
func IsClaim(name string) bool { return claimName.MatchString(name) }

var claimName = lazyregexp.New(`^pvc-[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$`)
