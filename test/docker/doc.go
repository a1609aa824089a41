// Package docker tests the volume driver with real engines, Compose and Swarm
// (make suite NAME=docker), and the image (make suite NAME=container).
package docker
