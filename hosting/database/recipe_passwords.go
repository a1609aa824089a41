// The password of a recipe lies in the registry, apart from the definition, so that it is still
// there when a service is removed and added again. The definition's hash says which one counts.

package database

import (
	"encoding/json"
	"slices"

	"github.com/honeyant/honeyant/api/spec"
)

// Passwords is what the registry has at spec.PasswordKey.
type Passwords struct {
	Latest string `json:"latest"`
	Before string `json:"before,omitempty"`
	// Earlier ones count again if several changes in a row are taken back. The newest is first.
	Earlier []string `json:"earlier,omitempty"`
}

// earlierPasswords bounds Passwords.Earlier.
const earlierPasswords = 8

// Next returns the passwords for a change from the present one.
func (p Passwords) Next(password, present string) Passwords {
	known := func(one string) bool { return one == "" || one == password || one == present }
	earlier := slices.DeleteFunc(append([]string{p.Before}, p.Earlier...), known)
	return Passwords{Latest: password, Before: present, Earlier: earlier[:min(len(earlier), earlierPasswords)]}
}

// Of returns the password of a stored definition, or the latest if there is none.
func (p Passwords) Of(definition []byte) string {
	var s spec.Service
	_ = json.Unmarshal(definition, &s) // then it has no recipe
	r, err := RecipeNamed(s.Recipe)
	for _, one := range append([]string{p.Before}, p.Earlier...) {
		if err == nil && r.Verifier(one, s.Path) == s.Verifier {
			return one
		}
	}
	return p.Latest
}
