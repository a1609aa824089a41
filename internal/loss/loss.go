// Package loss decides whether a step may discard data. A warning protects nobody in a script, so
// every such step asks here first.
//
// Invariant: a step goes on only if a copy is kept, or if a person has agreed to this loss.
package loss

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/honeyant/honeyant"
)

// Loss describes a step that discards data.
type Loss struct {
	What  string // in whole sentences
	Back  string // how to get the copy back; "" if none is kept
	Flag  string // accepts the loss in advance; the default is --yes
	Named bool   // the person has given Flag
	// Advice replaces Flag in the refusal, if there are several ways on or another command has it.
	Advice string
}

// Person is whoever has started the step.
type Person struct {
	Say func(text string)
	// Agrees asks whether to go ahead. It is nil without a terminal.
	Agrees func() bool
}

// Accept tells the person of a loss, and returns nil if the step may go on. Errors: Invalid.
func (p Person) Accept(l Loss) error {
	p.Say(l.What)
	switch {
	case l.Back != "":
		p.Say(l.Back)
		return nil
	case l.Named:
		return nil
	case p.Agrees == nil && l.Advice != "":
		return refusal(fmt.Errorf("nothing was changed. %s", l.Advice))
	case p.Agrees == nil:
		return refusal(fmt.Errorf("nothing was changed; add %s to confirm", cmp.Or(l.Flag, "--yes")))
	case !p.Agrees():
		return refusal(errors.New("not done"))
	}
	return nil
}

// Check is Accept for a step that cannot ask. It says nothing: its refusal also names the loss.
func (l Loss) Check() error {
	if (Person{Say: func(string) {}}).Accept(l) == nil {
		return nil
	}
	advice := cmp.Or(l.Advice, "To go on all the same, add "+cmp.Or(l.Flag, "--yes"))
	return refusal(fmt.Errorf("%s\nNothing was changed. %s", l.What, advice))
}

func refusal(err error) error { return honeyant.E("", honeyant.Invalid, "", err) }
