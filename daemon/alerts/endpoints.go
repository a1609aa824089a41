// This file declares the daemon's methods that take or return this package's types.

package alerts

import (
	"github.com/honeyant/honeyant/internal/endpoint"
	"time"
)

// Other releases call the methods by these names, so they never change.
const (
	LsMethod   endpoint.Method[endpoint.None, Report]            = "alerts.ls"
	SetMethod  endpoint.Method[SetRequest, Report]               = "alerts.set"
	TestMethod endpoint.Method[endpoint.None, map[string]string] = "alerts.test"
	DaysMethod endpoint.Method[endpoint.None, map[string]Day]    = "days"
)

// SetRequest changes the alert settings.
type SetRequest struct {
	Set    []string        `json:"set,omitempty"`   // NAME=VALUE; Words lists the names
	Plans  map[string]Plan `json:"plans,omitempty"` // by node, its ID or name, or AllNodes
	At     time.Time       `json:"at,omitzero"`     // with Remind
	Remind string          `json:"remind,omitempty"`
	Forget int             `json:"forget,omitempty"` // number of a reminder
}
