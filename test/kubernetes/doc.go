// Package kubernetes tests the images and manifests in a real cluster of three machines: with the
// daemons on the machines, and in a DaemonSet. make suite NAME=kubernetes runs it, inside box.sh.
package kubernetes
