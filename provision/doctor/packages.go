package doctor

import (
	"errors"
	"slices"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/host/packages"
)

// PackageLine returns the command that installs a program here: "cc", "go", "sshd". Errors:
// NotExist with the list of those that are known.
func PackageLine(thing string) (string, error) {
	name, known := packages.Named(thing), packages.Known()
	if !slices.Contains(known, name) {
		return "", honeyant.E("doctor.PackageLine", honeyant.Invalid, thing, errors.New("unknown tool; choose from "+strings.Join(known, ", ")))
	}
	return packages.Here().Line(name), nil
}

// checkTools lists missing programs that some measurements use. The colony needs none of them.
func checkTools(d packages.Distribution) Finding {
	var lacking []string
	for _, tool := range []struct{ thing, program string }{{"go", "go"}, {"cc", "cc"}, {"ssh", "ssh"}} {
		if !packages.IsInstalled(tool.program) {
			lacking = append(lacking, tool.thing)
		}
	}
	if len(lacking) == 0 {
		return Finding{Subject: "tools", Level: Good, Text: "all tools that honeyant bench can use are installed"}
	}
	return Finding{Subject: "tools", Level: Note, Mend: d.Line(lacking...),
		Text: "not installed: " + strings.Join(lacking, ", ") + "; only some measurements of honeyant bench need them"}
}
