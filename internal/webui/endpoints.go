// This file declares the daemon's methods that take or return this package's types.

package webui

import "github.com/honeyant/honeyant/internal/endpoint"

// Other releases call the methods by these names, so they never change.
const (
	AuditActMethod endpoint.Method[Act, endpoint.None] = "audit.act"
)
