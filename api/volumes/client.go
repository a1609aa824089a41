package volumes

import (
	"context"
	"path/filepath"

	"github.com/honeyant/honeyant/internal/endpoint"
)

// Caller calls the daemon; *api.Client is one.
type Caller interface {
	Call(ctx context.Context, method string, params, result any) error
}

// Request is the parameter of the daemon's methods "volumes.*".
type Request struct {
	Name string `json:"name"`
	Options
	Origin string `json:"origin,omitempty"` // for Adopt
	Claim  Claim  `json:"claim,omitzero"`   // for SetClaim
}

// Client manages the volumes of a colony. Its errors have a honeyant.Kind: Invalid for a bad name
// or option, NotExist for a volume that is not there, Unavailable without the daemon or the colony.
type Client struct {
	mount  string
	daemon Caller
}

// New returns a client for a daemon that has the colony mounted at mount.
func New(mount string, daemon Caller) *Client { return &Client{mount, daemon} }

// Path returns the directory of a volume. The name must have passed CheckName.
func (c *Client) Path(name string) string { return filepath.Join(c.mount, Dir, name) }

// Create makes a volume, or returns the one that exists with the same options. It returns Exist if
// the name is taken otherwise.
func (c *Client) Create(ctx context.Context, name string, o Options) (Volume, error) {
	return c.one(ctx, CreateMethod, Request{Name: name, Options: o})
}

// Get returns a volume with its usage.
func (c *Client) Get(ctx context.Context, name string) (Volume, error) {
	return c.one(ctx, GetMethod, Request{Name: name})
}

// Resize sets the size of a volume; 0 lifts the limit.
func (c *Client) Resize(ctx context.Context, name string, size int64) (Volume, error) {
	return c.one(ctx, ResizeMethod, Request{Name: name, Options: Options{Size: size}})
}

// SetClaim records which claim a volume serves.
func (c *Client) SetClaim(ctx context.Context, name string, claim Claim) error {
	return ClaimMethod.Call(ctx, c.daemon.Call, Request{Name: name, Claim: claim}, nil)
}

// Remove moves a volume to the trash. It returns Conflict while the volume has an owner that is
// not silent. After any other error, call it again to finish the removal.
func (c *Client) Remove(ctx context.Context, name string) error {
	return RemoveMethod.Call(ctx, c.daemon.Call, Request{Name: name}, nil)
}

// List returns all volumes, sorted by name.
func (c *Client) List(ctx context.Context) (all []Volume, err error) {
	if err := LsMethod.Query(ctx, c.daemon.Call, &all); err != nil {
		return nil, err
	}
	for i := range all {
		all[i].Path = c.Path(all[i].Name)
	}
	return all, nil
}

// Stamp returns a text that changes when a command makes or removes a volume. It is cheaper than
// List.
func (c *Client) Stamp(ctx context.Context) (stamp string, err error) {
	err = StampMethod.Query(ctx, c.daemon.Call, &stamp)
	return stamp, err
}

func (c *Client) one(ctx context.Context, method endpoint.Method[Request, Volume], req Request) (v Volume, err error) {
	if err := method.Call(ctx, c.daemon.Call, req, &v); err != nil {
		return Volume{}, err
	}
	v.Path = c.Path(v.Name)
	return v, nil
}
