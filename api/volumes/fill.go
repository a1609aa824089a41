package volumes

import "context"

// FillRequest is the parameter of the daemon's methods "volumes.fill" and "volumes.filled".
type FillRequest struct {
	Name string `json:"name"`
	Use  string `json:"use"`
}

// Fill reserves an empty volume for one use, until Filled or the end of the daemon. It returns
// Unavailable while another use has reserved the volume, whether that is still empty or not.
func (c *Client) Fill(ctx context.Context, name, use string) (empty bool, err error) {
	err = FillMethod.Call(ctx, c.daemon.Call, FillRequest{name, use}, &empty)
	return empty, err
}

// Filled ends the reservation of Fill.
func (c *Client) Filled(ctx context.Context, name, use string) error {
	return FilledMethod.Call(ctx, c.daemon.Call, FillRequest{name, use}, nil)
}
