// Package kubernetes tests the CSI driver's image and manifests in a real cluster: a control plane
// and two kubelets on the three machines of a colony. make kubernetes runs it, inside box.sh.
package kubernetes
