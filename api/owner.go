package api

import (
	"context"
	"errors"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/parse"
)

// OwnerRequest is the parameter of the methods owner.take, owner.release, owner.rm and owner.get.
type OwnerRequest struct {
	Path     string `json:"path"`                // a byte that is not UTF-8 is written as NUL and two hex digits
	InVolume bool   `json:"in_volume,omitempty"` // Path is from the volume's root, not on a mount
	Holder   string `json:"holder,omitempty"`    // owner.take
	Force    bool   `json:"force,omitempty"`     // owner.take
	Epoch    uint64 `json:"epoch,omitempty"`     // owner.release; 0: the present one
}

// Ownership is a directory tree that has an owner, or has had one. It is zero for any other.
type Ownership struct {
	Path   string `json:"path"`   // the top of the tree, on a mount of this machine if it has one
	Node   string `json:"node"`   // the owner's ID, such as "n2"; empty: no owner
	Name   string `json:"name"`   // the owner's name
	Holder string `json:"holder"` // the label that the owner gave
	Epoch  uint64 `json:"epoch"`  // rises whenever the tree gets an owner
	Mine   bool   `json:"mine"`   // this machine is the owner
	// Silent is set if the owner does not answer, so that another machine can take the tree.
	Silent bool `json:"silent,omitempty"`
	// Marking is set until the first take has finished. Until then, others can change old files.
	Marking bool `json:"marking,omitempty"`
	// KeptOut lists the machines from which the tree was taken. They cannot change it until they
	// take it again.
	KeptOut []string `json:"kept_out,omitempty"`
}

// TakeOwnership makes this machine the owner of the tree at an absolute path. It succeeds if the
// tree has no owner, this machine owns it (the epoch stays), the owner is silent, or with force.
// Otherwise it fails at once with an error for which Owned is true. holder is a label for people.
func (c *Client) TakeOwnership(ctx context.Context, path, holder string, force bool) (o Ownership, err error) {
	err = OwnerTakeMethod.Call(ctx, c.Call, OwnerRequest{Path: parse.EscapePath(path), Holder: holder, Force: force}, &o)
	return o, err
}

// Owned reports whether an error of TakeOwnership means that another machine owns the tree. Its
// kind is Conflict, and its text names the owner.
func Owned(err error) bool { return errors.Is(err, honeyant.Conflict) }

// ReleaseOwnership stores this machine's writes in a tree and gives the tree up. Files there that
// are still open for writing give EIO from then on. epoch may be 0 for the present one. A second
// release does nothing. If the tree was taken away, the error is Stale.
func (c *Client) ReleaseOwnership(ctx context.Context, path string, epoch uint64) error {
	return OwnerReleaseMethod.Call(ctx, c.Call, OwnerRequest{Path: parse.EscapePath(path), Epoch: epoch}, nil)
}

// Ownership asks the leader who owns the tree that a path lies in. That does not disturb the owner,
// so it may be polled.
func (c *Client) Ownership(ctx context.Context, path string) (o Ownership, err error) {
	err = OwnerGetMethod.Call(ctx, c.Call, OwnerRequest{Path: parse.EscapePath(path)}, &o)
	return o, err
}

// Owners lists the trees that have or had an owner, by path.
func (c *Client) Owners(ctx context.Context) (list []Ownership, err error) {
	err = OwnerLsMethod.Query(ctx, c.Call, &list)
	return list, err
}
