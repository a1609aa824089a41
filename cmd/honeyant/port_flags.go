// This file defines the flags by which `deploy` and `service add` open ports and admit callers. A
// given flag replaces its whole earlier value.

package main

import (
	"fmt"
	"strconv"

	"github.com/spf13/pflag"

	"github.com/honeyant/honeyant/api/spec"
)

// openPortFlag is --open-port, which takes true, false or a list.
type openPortFlag struct{ spec.Opening }

func (o *openPortFlag) Type() string { return "PORTS" }

func (o *openPortFlag) String() string { return o.Ports.String() }

// Set adds to the list, since the flag may be repeated.
func (o *openPortFlag) Set(text string) error {
	_, notNumber := strconv.Atoi(text)
	all, notBool := strconv.ParseBool(text)
	if text == "" || notBool == nil && notNumber != nil {
		o.Opening = spec.Opening{All: all}
		return nil
	}
	ports, err := spec.ParsePortList(text)
	o.Opening = spec.Opening{Ports: o.Ports}.With(ports)
	return err
}

func definePortFlags(f *pflag.FlagSet, open *openPortFlag, callers *[]string) {
	f.Var(open, "open-port", "let other machines connect to these ports, as in --open-port=25,465,10000-10100; "+
		"without a list to all, past the site's login and HTTPS; =false closes them")
	f.Lookup("open-port").NoOptDefVal = "true"
	f.StringSliceVar(callers, "allow-from", nil, "let this `APP` connect, past the site's login: an application, "+
		"the directory of a service or PHP site, or all; may be repeated, and '' admits none")
}

// checkPortList catches a list after a space, which would leave a bare --open-port.
func (o *openPortFlag) checkPortList(beforeDash []string) error {
	for _, word := range beforeDash[min(1, len(beforeDash)):] { // the directory may have any name
		_, notPorts := spec.ParsePortList(word)
		if o.All && notPorts == nil {
			return fmt.Errorf("join the ports to the flag: --open-port=%s", word)
		}
	}
	return nil
}

// beforeDash returns the arguments up to --.
func beforeDash(f *pflag.FlagSet) []string {
	if at := f.ArgsLenAtDash(); at >= 0 {
		return f.Args()[:at]
	}
	return f.Args()
}
