package config

// A daemon that waits for the upgrade of its colony answers no command. Its marker tells why.

import (
	"errors"
	"fmt"
	"os"
)

// UpgradeFile exists while the daemon waits. It has the reason.
func (l Layout) UpgradeFile() string { return l.at("awaits-upgrade") }

// ErrOlderColony means that the daemon does not serve, because the colony's formats are too old.
var ErrOlderColony = errors.New("the colony has formats from before 0.8.0, so this daemon serves nothing until they are migrated")

// OlderColony returns ErrOlderColony with a reason.
func OlderColony(reason string) error {
	return fmt.Errorf("%w: %s. See: honeyant help upgrade", ErrOlderColony, reason)
}

// AwaitedUpgrade returns why the daemon in dir waits, or nil if it does not.
func AwaitedUpgrade(dir string) error {
	reason, err := os.ReadFile(Layout(dir).UpgradeFile())
	if err != nil {
		return nil
	}
	return OlderColony(string(reason))
}
