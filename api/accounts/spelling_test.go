package accounts

import "testing"

func TestATypedNameMeansOneUser(t *testing.T) {
	names := []string{"anna", "jürgen", "Eva@Example.org", "otto", "Otto", "νίκος"}
	for typed, want := range map[string]string{
		"Anna": "anna", "anna ": "anna", "JU\u0308RGEN": "jürgen", "eva@example.org": "Eva@Example.org", "ΝΊΚΟΣ": "νίκος",
		"otto": "otto", "Otto": "Otto", "OTTO": "OTTO", "jurgen": "jurgen", "": "",
	} {
		if got := Meant(typed, names); got != want {
			t.Errorf("%q means %q, want %q", typed, got, want)
		}
	}
	if (All{Accounts: []Account{{Name: "jürgen"}}}).CheckCase("ju\u0308rgen") == nil {
		t.Error("a decomposed name may be another user")
	}
}
