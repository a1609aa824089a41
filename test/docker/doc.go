// Package docker tests the volume driver with real engines, Compose and Swarm (make docker), and
// the image (make container).
package docker
