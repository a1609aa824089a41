package snapshot

import (
	"errors"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/shell"
)

// errWholeVolume refuses to replace the root, which has no name that a rename could exchange.
func errWholeVolume(from, snapshot string) error {
	text := "the whole volume cannot be replaced"
	if from == "/" {
		name := shell.Quote(snapshot)
		text += " in one step. Run this in the mount's top directory. It replaces each name that the snapshot has there, and leaves the others:\n" +
			"  find " + honeyant.SnapshotDir + "/" + name + ` -mindepth 1 -maxdepth 1 -printf '%f\0' | xargs -0 -I{} honeyant restore ./{}@` + name + " --yes"
	}
	return honeyant.E("", honeyant.Invalid, "/", errors.New(text))
}
