// This file declares the part of a daemon's method that the page needs. Package snapshot has all
// of it, but the drive may not import that.

package web

import "github.com/honeyant/honeyant/internal/endpoint"

const snapshotBeginMethod endpoint.Method[snapshotAct, begunSnapshot] = "snapshot.begin"

type begunSnapshot struct {
	Name string `json:"name"`
}
