package config

import (
	"errors"
	"os"

	"github.com/honeyant/honeyant/internal/host/howto"
)

// RemovedFile exists if the daemon has stopped because its machine was removed from the colony.
func (l Layout) RemovedFile() string { return l.at("removed") }

// ErrRemoved says that, and what to do.
var ErrRemoved = errors.New("this machine was removed from the colony, and keeps its old data. " + howto.Rejoin())

// WasRemoved reports whether the node in dir has learnt of its removal.
func WasRemoved(dir string) bool {
	_, err := os.Stat(Layout(dir).RemovedFile())
	return err == nil
}
