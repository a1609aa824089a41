package config

import (
	"errors"
	"os"
)

// RemovedFile exists if the daemon has stopped because its machine was removed from the colony.
func (l Layout) RemovedFile() string { return l.at("removed") }

// ErrRemoved says that, and what to do.
var ErrRemoved = errors.New("this machine was removed from the colony, and keeps its old data. " +
	"To add it again, name it and a member in `honeyant up`, or run the line here that `honeyant token create` prints on a member. " +
	"To uninstall it: honeyant down --force USER@HOST")

// WasRemoved reports whether the node in dir has learnt of its removal.
func WasRemoved(dir string) bool {
	_, err := os.Stat(Layout(dir).RemovedFile())
	return err == nil
}
