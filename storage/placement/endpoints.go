// This file declares the daemon's methods that take or return this package's types.

package placement

import "github.com/honeyant/honeyant/internal/endpoint"

// Other releases call the methods by these names, so they never change.
const (
	NodeSurveyMethod endpoint.Method[RelianceRequest, Reliance] = "node.survey"
)
