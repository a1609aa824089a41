// This file translates three settings that loosen an application's isolation. The registry stores
// their opposites, so that a record without those keys means the same to every release. No other
// file knows of that.

package spec

import "encoding/json"

type plainApp App

type storedApp struct {
	plainApp
	OwnTmp bool `json:"own_tmp,omitempty"`
}

// MarshalJSON writes the stored form.
func (a App) MarshalJSON() ([]byte, error) {
	return json.Marshal(storedApp{plainApp(a), a.UID != 0 && !a.SharedTmp})
}

// UnmarshalJSON reads it.
func (a *App) UnmarshalJSON(text []byte) error {
	var stored storedApp
	err := json.Unmarshal(text, &stored)
	*a = App(stored.plainApp)
	a.SharedTmp = a.UID != 0 && !stored.OwnTmp
	return err
}

type plainSpec AppSpec

type storedSpec struct {
	plainSpec
	FromRelease  bool `json:"own_variables,omitempty"`
	AllVariables bool `json:"all_variables,omitempty"` // needs level 9
}

// MarshalJSON writes the stored form.
func (s AppSpec) MarshalJSON() ([]byte, error) {
	fromRelease := s.Kind == ComposeApp && !s.InPlace
	return json.Marshal(storedSpec{plainSpec(s), fromRelease, fromRelease && s.AllVariables})
}

// UnmarshalJSON reads it.
func (s *AppSpec) UnmarshalJSON(text []byte) error {
	var stored storedSpec
	err := json.Unmarshal(text, &stored)
	*s = AppSpec(stored.plainSpec)
	s.InPlace = s.Kind == ComposeApp && !stored.FromRelease
	s.AllVariables = s.InPlace || stored.AllVariables
	return err
}

// LooseFlags returns the flags of `deploy` for those of the three settings that are in force.
func LooseFlags(a *App, s *AppSpec) (flags []string) {
	if a.SharedTmp {
		flags = append(flags, "--shared-tmp")
	}
	if s.AllVariables {
		flags = append(flags, "--all-variables")
	}
	if s.InPlace {
		flags = append(flags, "--in-place")
	}
	return flags
}
