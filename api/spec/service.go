// This file defines a service, which each machine that allows services follows. A definition has no
// password, only the hash that a database server keeps too.

package spec

import (
	"crypto/sha256"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/honeyant/honeyant/api/registry"
)

const (
	// localHost is a loopback address that no other program uses, so a service's listener takes
	// nobody's connections.
	localHost = "127.0.0.7"
	// localOffset leaves the service's own port to a server that listens on all addresses.
	localOffset = 10000

	// MaxServicePort is the highest port that has a local address.
	MaxServicePort = 65535 - localOffset
	// UnitPrefix begins the names of the services' units.
	UnitPrefix = "honeyant-service-"
)

// Service is a command that runs on one machine of the colony at a time.
type Service struct {
	Path    string   `json:"path"`           // of its directory, from the volume's root
	Port    int      `json:"port,omitempty"` // on which it listens at 127.0.0.1; 0: none
	Command []string `json:"command"`        // empty for a recipe

	// PortAccess and OpenPorts are --open-port. See Opening.
	PortAccess PortAccess `json:"port_access,omitempty"`
	OpenPorts  PortList   `json:"open_ports,omitempty"`
	// AllowFrom names who else may connect. See CleanCallers. It needs level 9, as OpenPorts does.
	AllowFrom []string `json:"allow_from,omitempty"`

	Recipe   string `json:"recipe,omitempty"`
	Verifier string `json:"verifier,omitempty"` // the hash of the recipe's password

	// User is USER or USER:GROUP, or "" for root. Those names must have these IDs on each machine.
	User string `json:"user,omitempty"`
	UID  uint32 `json:"uid,omitempty"`
	GID  uint32 `json:"gid,omitempty"`
	// Mount is the mount point that the command or a hook names, if any. A machine must have it.
	Mount string `json:"mount,omitempty"`

	// These are the flags of `honeyant run`.
	Up          string        `json:"up,omitempty"`
	Down        string        `json:"down,omitempty"`
	StopSignal  string        `json:"stop_signal,omitempty"` // without SIG
	StopTimeout time.Duration `json:"stop_timeout_nanoseconds,omitempty"`
	Timeout     time.Duration `json:"timeout_nanoseconds,omitempty"`

	Release Release `json:"release,omitzero"`
}

// ServiceKey is where the registry has the definition for a directory.
func ServiceKey(path string) string { return registry.Services + strings.TrimPrefix(path, "/") }

// PasswordKey is where it has the password of a recipe. That outlasts the definition.
func PasswordKey(path string) string { return "passwords/" + strings.TrimPrefix(path, "/") }

// LocalAddress is where applications reach it on every machine, or "" if it has no port.
func (s Service) LocalAddress() string {
	if s.Port == 0 {
		return ""
	}
	return net.JoinHostPort(localHost, strconv.Itoa(s.Port+localOffset))
}

// SharesPort reports whether one of two services could get the other's connections.
func (s Service) SharesPort(other Service) bool {
	distance := max(s.Port-other.Port, other.Port-s.Port)
	return s.Port != 0 && other.Port != 0 && (distance == 0 || distance == localOffset)
}

// Unit names its systemd unit, without ".service". No two paths have the same.
func (s Service) Unit() string {
	const longest = 48 // the path of a socket has this name in it
	path := strings.TrimPrefix(s.Path, "/")
	name := strings.Map(func(c rune) rune {
		switch {
		case c == '/':
			return ':'
		case 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z', '0' <= c && c <= '9', c == '-', c == '_':
			return c
		}
		return '_'
	}, path)
	if len(name) > longest || strings.ReplaceAll(name, ":", "/") != path {
		name = fmt.Sprintf("%.*s::%.6x", longest, name, sha256.Sum256([]byte(path)))
	}
	return UnitPrefix + name
}

// LogCommand returns what shows the log of a unit, which may be that of an application.
func LogCommand(app, unit string) string {
	if app != "" {
		return "honeyant app logs " + app
	}
	return "journalctl -u " + unit
}

// Signal names the signal by which its runner is stopped, and which that passes on.
func (s Service) Signal() string {
	if s.StopSignal == "INT" || s.StopSignal == "QUIT" {
		return s.StopSignal
	}
	return "TERM"
}
