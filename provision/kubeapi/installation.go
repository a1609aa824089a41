package kubeapi

import (
	"context"
	"net/http"
)

// DaemonSetPath returns the path of a DaemonSet in this pod's namespace.
func (a *API) DaemonSetPath(name string) string {
	return "/apis/apps/v1/namespaces/" + a.Namespace + "/daemonsets/" + name
}

// Installation returns the UID of the DaemonSet that runs the colony, which is new whenever
// honeyant.yaml is installed anew. It returns "" if the nodes run the daemons themselves.
func (a *API) Installation(ctx context.Context) (string, error) {
	var set struct{ Metadata struct{ UID string } }
	err := a.Get(ctx, a.DaemonSetPath("daemon"), &set)
	return set.Metadata.UID, Unless(http.StatusNotFound, err)
}
