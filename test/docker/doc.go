// Package docker tests the volume driver with real engines, Compose and Swarm: make docker.
package docker
