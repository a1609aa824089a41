// This file declares the part of a daemon's method that accounts need. Package api has all of it,
// but imports this one.

package accounts

import "github.com/honeyant/honeyant/internal/endpoint"

const upgradeStateMethod endpoint.Method[upgradeRequest, upgradeState] = "upgrade.state"

// upgradeRequest is sent as {}, which a leader takes from any machine.
type upgradeRequest struct{}

type upgradeState struct {
	Level uint32 `json:"level"`
}
