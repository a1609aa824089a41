package command

import (
	"os"
	"strconv"
	"time"

	"github.com/spf13/pflag"

	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/parse"
)

// DurationVar defines a flag for a time that people may say in days and weeks, too.
func DurationVar(f *pflag.FlagSet, to *time.Duration, name string, usual time.Duration, usage string) {
	*to = usual
	f.Var((*duration)(to), name, usage)
}

type duration time.Duration

func (d *duration) String() string { return config.DurationText(time.Duration(*d)) }
func (d *duration) Type() string   { return "time" }

func (d *duration) Set(text string) error {
	v, err := config.ParseDuration(text)
	if err == nil {
		*d = duration(v)
	}
	if doubt := parse.DurationDoubt(text); doubt != "" { // a unit file may have it
		PrintText(os.Stderr, "Warning: ", doubt)
	}
	return err
}

// ParseSize is config.ParseSize for what a person has just typed. It warns of a probable slip.
func ParseSize(text string) (int64, error) {
	bytes, err := config.ParseSize(text)
	if size, _ := parse.ReadSize(text); err == nil && size.Doubt != "" {
		PrintText(os.Stderr, "Warning: ", size.Doubt)
	}
	return bytes, err
}

// GigabytesVar defines a flag for an amount of data: a size, or a plain number of GB.
func GigabytesVar(f *pflag.FlagSet, to *float64, name, usage string) {
	f.Var((*gigabytes)(to), name, usage)
}

type gigabytes float64

func (g *gigabytes) String() string { return strconv.FormatFloat(float64(*g), 'f', -1, 64) }
func (g *gigabytes) Type() string   { return "size" }

func (g *gigabytes) Set(text string) error {
	if v, err := parse.Number(text, parse.Point); err == nil {
		if size, _ := parse.ReadSize(text + "GB"); size.Doubt != "" {
			PrintText(os.Stderr, "Warning: ", size.Doubt)
		}
		*g = gigabytes(v)
		return nil
	}
	bytes, err := ParseSize(text)
	if err == nil {
		*g = gigabytes(float64(bytes) / 1e9)
	}
	return err
}

// NumberVar defines a flag for a number with a decimal point or comma.
func NumberVar(f *pflag.FlagSet, to *float64, name, usage string) {
	f.Func(name, usage, func(text string) (err error) {
		*to, err = parse.Number(text, parse.Point)
		return err
	})
}
