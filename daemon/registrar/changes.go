package registrar

import (
	"bytes"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/internal/kv"
	"github.com/honeyant/honeyant/meta"
)

var (
	entryKeys = meta.SettingKey(registry.SettingPrefix)
	lockKeys  = meta.SettingKey(registry.SettingPrefix + registry.Locks)
)

// ChangesEntry reports whether a recovery point must follow a change, as it does one of a file.
// Otherwise a restore would let a user in who was removed hours before.
func ChangesEntry(c *kv.Change) bool {
	return bytes.HasPrefix(c.Key, entryKeys) && !bytes.HasPrefix(c.Key, lockKeys)
}
