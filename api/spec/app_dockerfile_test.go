package spec

import "testing"

func TestAnImageIsReusedOnlyWithItsArguments(t *testing.T) {
	r := DataRecord{Uses: []ImageUse{
		{Number: 1, Files: "a", Arguments: "old", Images: map[string]string{"web": "first"}},
		{Number: 2, Files: "a", Arguments: "new", Images: map[string]string{"web": "second"}},
	}}
	for arguments, want := range map[string]string{"old": "first", "new": "second", "newest": "", "": ""} {
		if got := r.BuiltFor(Release{Number: 3, Files: "a"}, arguments)["web"]; got != want {
			t.Errorf("with %q: %q, want %q", arguments, got, want)
		}
	}
	if got := r.BuiltFor(Release{Number: 1, Files: "a"}, "new")["web"]; got != "first" {
		t.Errorf("a restart gets %q", got)
	}
}
