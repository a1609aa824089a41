// This file declares the daemon's methods that take or return this package's types.

package retention

import "github.com/honeyant/honeyant/internal/endpoint"

// Other releases call the methods by these names, so they never change.
const (
	BackupKeepMethod endpoint.Method[Request, Status]     = "backup.keep"
	BackupPastMethod endpoint.Method[ListRequest, Status] = "backup.past"
)
