package doctor

import (
	"slices"
	"strings"

	"github.com/honeyant/honeyant/internal/host/proc"
)

// checkProc says what /proc shows on this machine, and what is lost by each thing that it does not.
func checkProc(all []proc.Ability) (findings []Finding) {
	var shown []string
	for _, a := range all {
		if a.Works {
			shown = append(shown, a.Name)
		} else {
			findings = append(findings, Finding{Subject: "kernel", Level: Note, Text: "/proc does not show " + a.Name + ": " + a.Loss, Mend: "it needs " + a.Needs})
		}
	}
	if len(shown) > 0 {
		findings = slices.Insert(findings, 0, Finding{Subject: "kernel", Level: Good, Text: "/proc shows " + strings.Join(shown, ", ")})
	}
	return findings
}
