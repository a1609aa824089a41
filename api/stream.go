package api

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"net/http"

	"github.com/honeyant/honeyant"
)

// Stream posts params to a Route such as "/bench" and calls each for every line of JSON in the
// reply. Cancelling ctx also stops the daemon's work. Errors are those of Call.
func (c *Client) Stream(ctx context.Context, path string, params any, each func(line []byte) error) error {
	body, err := json.Marshal(params)
	if err != nil {
		return honeyant.E("admin.Stream", honeyant.Internal, path, err)
	}
	resp, err := c.socket.Do(ctx, http.MethodPost, path, body)
	if err != nil {
		return c.socket.Unanswered(ctx, err)
	}
	defer resp.Body.Close()
	switch resp.StatusCode {
	case http.StatusOK:
	case http.StatusNotFound, http.StatusMethodNotAllowed:
		return &Remote{Kind: honeyant.Unsupported, Text: "this daemon does not know the command; is it older than your honeyant?"}
	default:
		return &Remote{Kind: honeyant.Internal, Text: "the daemon answered " + resp.Status}
	}
	lines := bufio.NewReaderSize(resp.Body, 64<<10)
	for {
		line, err := lines.ReadBytes('\n')
		if len(bytes.TrimSpace(line)) > 0 {
			if err := each(line); err != nil {
				return err
			}
		}
		if err != nil {
			if ctx.Err() != nil {
				return c.socket.Unanswered(ctx, err)
			}
			return nil
		}
		if len(line) > maxBody {
			return honeyant.E("admin.Stream", honeyant.TooBig, path, nil)
		}
	}
}
