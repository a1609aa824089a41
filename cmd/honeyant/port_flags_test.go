package main

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/spf13/pflag"
)

func TestOpenPortTakesAListOrAWord(t *testing.T) {
	for line, want := range map[string]string{
		"--open-port":                           "--open-port",
		"--open-port=false":                     "",
		"--open-port=":                          "",
		"--open-port=1":                         "--open-port=1",
		"--open-port=993,25 --open-port=465":    "--open-port=25,465,993",
		"--open-port -- ./server 25":            "--open-port",
		"--open-port 25,465":                    "join the ports to the flag: --open-port=25,465",
		"--open-port=0":                         `"0" is no port`,
		"--open-port=smtp":                      `"smtp" is no port`,
		"--open-port=25 --open-port=false ./25": "",
	} {
		var open openPortFlag
		f := pflag.NewFlagSet("", pflag.ContinueOnError)
		f.SetOutput(io.Discard)
		definePortFlags(f, &open, new([]string))
		err := f.Parse(strings.Fields("./mail " + line))
		if err == nil {
			err = open.checkPortList(beforeDash(f))
		}
		if got := open.Flag(); err == nil && got != want || err != nil && (want == "" || !strings.Contains(fmt.Sprint(err), want)) {
			t.Errorf("%s gives %q, %v", line, got, err)
		}
	}
}
