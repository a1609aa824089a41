// This file accepts counts such as 1,000, and explains bad values of flags. No error repeats a
// value that was given to a switch, since it may be a password.

package command

import (
	"errors"
	"strconv"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/honeyant/honeyant/internal/lazyregexp"
	"github.com/honeyant/honeyant/internal/parse"
)

var (
	wholeType = lazyregexp.New(`^u?int\d*$`)
	grouped   = lazyregexp.New(`^[1-9]\d{0,2}([,. '’]\d{3})+$`)
	noDigit   = lazyregexp.New(`\D`)
)

// whole is a flag for a whole number, which may have marks between its thousands.
type whole struct{ pflag.Value }

func (w whole) Set(text string) error {
	text = parse.Fold(text)
	if grouped.MatchString(text) {
		text = noDigit.ReplaceAllString(text, "")
	}
	err := w.Value.Set(text)
	switch {
	case errors.Is(err, strconv.ErrRange):
		return errors.New("the number is too large")
	case err != nil:
		return errors.New("write a whole number, such as 3 or 1000")
	}
	return nil
}

// readWholeNumbers makes all such flags of c and below it whole.
func readWholeNumbers(c *cobra.Command) {
	c.Flags().VisitAll(func(f *pflag.Flag) {
		if wholeType.MatchString(f.Value.Type()) {
			f.Value = whole{f.Value}
		}
	})
	for _, sub := range c.Commands() {
		readWholeNumbers(sub)
	}
}

// valueError words the refusal of a flag's value.
func valueError(c *cobra.Command, err error) error {
	var invalid *pflag.InvalidValueError
	if !errors.As(err, &invalid) || invalid.GetFlag().Value.Type() != "bool" {
		return Usage(err)
	}
	name := invalid.GetFlag().Name
	if c.Flags().Lookup(name+"-stdin") != nil {
		return Usagef("--%s takes no value, which others could see. Give it alone to be asked, or use --%[1]s-stdin", name)
	}
	return Usagef("--%s is a switch; give it alone, or as --%[1]s=false", name)
}
