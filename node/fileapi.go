package node

import (
	"github.com/honeyant/honeyant/admin"
	"github.com/honeyant/honeyant/volume/fileapi"
)

// fileRoute serves the volume's files on the command socket, mainly for the gateway. Closing the
// mounts releases its clients' locks.
func (n *Node) fileRoute() admin.Route {
	return admin.Route{Pattern: fileapi.Prefix, Serve: n.mounts.Files().ServeHTTP}
}
