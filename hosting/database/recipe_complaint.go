package database

// This file extracts from a server's output why it did not start. The text is short and has no
// password, since alerts leave the colony.

import (
	"fmt"
	"strings"

	"github.com/honeyant/honeyant/internal/lazyregexp"
)

var (
	firstComplaint = lazyregexp.New(`(?i).*(error|fatal|denied|could not|cannot|can't|no space)`)
	logStamp       = lazyregexp.New(`(?m)^(\d{4}-\d\d-\d\d +[\d:.]+ (\w+ \[\d+\]|\d+)|\d+:\w \d+ \w+ \d+ [\d:.]+ .) `)
	logSecret      = lazyregexp.New(`(?i)(\w*(?:pass|masterauth|secret|conninfo)\w*|>>> 'user \S+)(?:[ =]+|": ).*`)
)

// complaint returns a program's words from its first error on, or else how it ended.
func complaint(output string, end error) string {
	at := firstComplaint.FindStringIndex(output)
	if at == nil && end == nil {
		return brief(output)
	}
	if at == nil {
		return brief(fmt.Sprint(end, " ", output))
	}
	return brief(output[at[0]:])
}

func brief(output string) string {
	output = logStamp.ReplaceAllString(output, "")
	output = logSecret.ReplaceAllString(output, "$1 ...")
	return fmt.Sprintf("%.400s", strings.Join(strings.Fields(output), " "))
}

func trialAdvice(failure string) string {
	again := fmt.Sprintf("The trial is repeated within %.0f minutes", slowestRetry.Minutes())
	switch failure = strings.ToLower(failure); {
	case strings.Contains(failure, "no space"):
		return "Make room there in " + scratchHome + ". " + again
	case strings.Contains(failure, "denied"), strings.Contains(failure, "could not open"):
		return again + ". To see whether AppArmor or SELinux forbids it, run there: journalctl --since -1h --grep denied"
	}
	return "Mend that there, or install the package again. " + again
}
