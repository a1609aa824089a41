package main

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

const recapLines = 10

const (
	// logged is the first line of what a test has logged.
	logged = ` +\w+\.go:\d+: .+`
	// crashed is the reason for a crash. The stacks of all goroutines can follow it.
	crashed = `(panic|fatal error|SIG[A-Z]+|ThreadSanitizer): .*`
)

var (
	message = regexp.MustCompile(`(?m)^(` + logged + `|` + crashed + `)$`)
	// heading only announces a log. Other lines that end with a colon can be the failure.
	heading = regexp.MustCompile(`\.go:\d+: (\S+|.*\blog\b.*):$`)
)

// recap repeats the messages of failed tests: the first, which often has the seed, and the last.
// The logs of daemons follow them, and a CI service may show only the end of the output.
func recap(printed string) string {
	messages := slices.DeleteFunc(message.FindAllString(printed, -1), heading.MatchString)
	if len(messages) == 0 {
		return ""
	}
	if len(messages) > recapLines {
		messages = slices.Delete(messages, 1, 1+len(messages)-recapLines)
	}
	var text strings.Builder
	text.WriteString("In short:\n")
	for _, m := range messages {
		fmt.Fprintf(&text, "  %.500s\n", strings.TrimSpace(m))
	}
	return text.String()
}
