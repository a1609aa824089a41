package volumes

import "context"

// StagingPrefix and the name of a volume make the hidden name of a tree that is to become it.
const StagingPrefix = ".restored-"

// Staging returns where Adopt expects the tree for a volume.
func (c *Client) Staging(name string) string { return c.Path(StagingPrefix + name) }

// MadeEmpty is the origin of a volume from Create.
const MadeEmpty = "empty"

// FromSnapshot returns the origin of a volume that is a restored snapshot.
func FromSnapshot(name string) string { return "snapshot " + name }

// Adopt makes a volume of the tree at Staging(name), such as a restored snapshot. It returns
// NotExist if there is no such tree, and Exist if the name is taken.
func (c *Client) Adopt(ctx context.Context, name string, o Options, origin string) error {
	return AdoptMethod.Call(ctx, c.daemon.Call, Request{Name: name, Options: o, Origin: origin}, nil)
}
