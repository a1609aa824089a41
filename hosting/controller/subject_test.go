package controller

import (
	"fmt"
	"testing"

	"github.com/honeyant/honeyant/api/spec"
)

func TestAChangeIsNamedAfterItsRelease(t *testing.T) {
	of := func(app string, number int) []byte {
		return fmt.Appendf(nil, `{"release":{"app":%q,"number":%d}}`, app, number)
	}
	for want, steps := range map[string][]step{
		"release 4 of shop":    {{Before: of("shop", 3), After: of("shop", 4)}, {Before: of("shop", 3)}},
		"the application shop": {{Before: of("shop", 3), After: of("shop", 3)}},
		"example.org":          {{After: of("shop", 1)}, {After: []byte(`{}`)}},
	} {
		c := spec.Change{Keys: []string{"sites/example.org"}}
		c.App, c.Release = subjectOf(steps)
		if got := c.Subject(); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
