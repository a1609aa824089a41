// This file resolves a typed user name to the stored one, despite differences in case, trailing
// blanks or Unicode form. All rights go by the stored name. A typed name that could mean two users
// is not resolved.

package accounts

import (
	"context"
	"slices"
	"strings"

	"golang.org/x/text/unicode/norm"
)

// NameKey returns what all spellings of a user's name have in common.
func NameKey(name string) string {
	return strings.ToLower(strings.ToUpper(norm.NFC.String(strings.TrimSpace(name))))
}

// Meant returns the one among names that was typed. Without just one, it returns what was typed.
func Meant(typed string, names []string) string {
	if slices.Contains(names, typed) {
		return typed
	}
	key := NameKey(typed)
	var alike []string
	for _, name := range names {
		if NameKey(name) == key {
			alike = append(alike, name)
		}
	}
	if len(alike) != 1 {
		return typed
	}
	return alike[0]
}

// Meant returns the name of the user or group that was typed, or else what was typed.
func (s Store) Meant(ctx context.Context, typed string) string {
	all, _ := s.List(ctx) // the next step reports that
	names := append([]string{Everybody, Anonymous}, all.Damaged...)
	for _, a := range all.Accounts {
		if !a.Removed && !IsGroup(a.Name) {
			names = append(names, a.Name)
		}
	}
	return Meant(typed, names)
}
