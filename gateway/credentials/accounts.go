// certmagic writes an account as two files, and a reload or a crash can come between them. It takes
// the name of a half account's directory for an e-mail address, which no authority accepts. So half
// an account is not listed, and a key is never older than its registration.

package credentials

import (
	"path"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api/keyring"
	"github.com/honeyant/honeyant/api/registry"
)

// otherHalf returns the other file of acme/CA/users/ADDRESS/NAME.SUFFIX, or "" for other keys.
func otherHalf(key string) string {
	if account, _ := path.Match("acme/*/users/*/*", key); !account {
		return ""
	}
	if name, ok := strings.CutSuffix(key, keyring.Key); ok {
		return name + keyring.Metadata
	}
	return strings.TrimSuffix(key, keyring.Metadata) + keyring.Key
}

// isRegistration reports whether the key is the file of an account that is written first.
func isRegistration(key string) bool { return strings.HasSuffix(otherHalf(key), keyring.Key) }

func withoutHalfAccounts(entries []registry.Entry) []registry.Entry {
	present := map[string]bool{}
	for _, e := range entries {
		present[e.Key] = true
	}
	return slices.DeleteFunc(entries, func(e registry.Entry) bool {
		other := otherHalf(strings.TrimPrefix(e.Key, keyring.Prefix))
		return other != "" && !present[keyring.Prefix+other]
	})
}
