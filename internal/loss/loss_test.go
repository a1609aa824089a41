package loss

import (
	"errors"
	"strings"
	"testing"

	"github.com/honeyant/honeyant"
)

func TestDataGoOnlyWithACopyOrWithConsent(t *testing.T) {
	yes, no := func() bool { return true }, func() bool { return false }
	for _, c := range []struct {
		name          string
		loss          Loss
		agrees        func() bool
		said, refusal string
	}{
		{name: "a copy", loss: Loss{Back: " See the trash."}, agrees: no, said: " See the trash."},
		{name: "the flag", loss: Loss{Named: true}, agrees: no},
		{name: "a yes", agrees: yes},
		{name: "a no", agrees: no, refusal: "not done"},
		{name: "a script", refusal: "add --yes"},
		{name: "a script and another flag", loss: Loss{Flag: "--force"}, refusal: "add --force"},
	} {
		var said strings.Builder
		c.loss.What = "It goes."
		err := Person{Say: func(text string) { said.WriteString(text) }, Agrees: c.agrees}.Accept(c.loss)
		if said.String() != "It goes."+c.said {
			t.Errorf("%s: it said %q", c.name, said.String())
		}
		isRefused := errors.Is(err, honeyant.Invalid) && strings.Contains(err.Error(), c.refusal)
		if c.refusal == "" && err != nil || c.refusal != "" && !isRefused {
			t.Errorf("%s: %v", c.name, err)
		}
	}
}

func TestAStepThatCannotAskNamesTheLossInItsRefusal(t *testing.T) {
	l := Loss{What: "It goes.", Flag: "--force"}
	err := l.Check()
	if !errors.Is(err, honeyant.Invalid) || honeyant.Plain(err) != "It goes.\nNothing was changed. To go on all the same, add --force" {
		t.Errorf("without the flag: %v", err)
	}
	l.Named = true
	if err := l.Check(); err != nil {
		t.Errorf("with the flag: %v", err)
	}
}
