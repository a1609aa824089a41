// This file declares the daemon's methods that take or return this package's types.

package daemon

import "github.com/honeyant/honeyant/internal/endpoint"

// Other releases call the methods by these names, so they never change.
const (
	MountMethod    endpoint.Method[MountRequest, endpoint.None] = "mount"
	NodeMeetMethod endpoint.Method[MeetRequest, MeetReply]      = "node.meet"
	UmountMethod   endpoint.Method[MountRequest, endpoint.None] = "umount"
)
