package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"
)

const module = "github.com/honeyant/honeyant/"

// event is a line of go test -json.
type event struct {
	Action, Package, Test, Output string
	Elapsed                       float64 // seconds
}

// record prints what go test prints without -v. It writes a line to log for each test that passed
// or skipped: the outcome, the name and the reason for a skip. Its time goes to times.
func record(events io.Reader, out, log, times io.Writer) error {
	running := map[string]string{} // the output so far, by test
	ran := false
	for decoder := json.NewDecoder(events); decoder.More(); {
		var e event
		if err := decoder.Decode(&e); err != nil {
			return err
		}
		name := strings.TrimPrefix(e.Package, module) + ":" + e.Test
		if err := timeTest(times, name, e); err != nil {
			return err
		}
		switch {
		case e.Test == "":
			if e.Output != "PASS\n" && !strings.HasSuffix(e.Output, "[no test files]\n") {
				fmt.Fprint(out, e.Output)
			}
		case e.Action == "output":
			running[name] += e.Output
		case e.Action == "fail":
			fmt.Fprint(out, running[name])
			delete(running, name)
			ran = true
		case e.Action == "pass" || e.Action == "skip":
			if strings.Contains(running[name], "WARNING: DATA RACE") { // a race at its end fails its parent
				fmt.Fprint(out, running[name])
			}
			if _, err := fmt.Fprintln(log, e.Action, name, skipReason(e, running[name])); err != nil {
				return err
			}
			delete(running, name)
			ran = ran || e.Action == "pass"
		}
	}
	for _, name := range slices.Sorted(maps.Keys(running)) { // a panic or timeout cut them off
		fmt.Fprint(out, running[name])
	}
	if !ran {
		return errors.New("no test ran: all were skipped, or none matched")
	}
	return nil
}

// skipReason returns the line that a test printed before "--- SKIP".
func skipReason(e event, output string) string {
	lines := strings.Split(strings.TrimSpace(output), "\n")
	if e.Action != "skip" || len(lines) < 2 {
		return ""
	}
	return strings.TrimSpace(lines[len(lines)-2])
}

// check fails if log has a test that skipped in every run and matches no line of list. Each line is
// a regular expression for whole names; # starts a comment.
func check(out io.Writer, log, list string) error {
	var excuses []*regexp.Regexp
	for line := range strings.Lines(list) {
		pattern, _, _ := strings.Cut(line, "#")
		excuse, err := regexp.Compile("^(" + strings.TrimSpace(pattern) + ")$")
		if err != nil {
			return err
		}
		excuses = append(excuses, excuse)
	}
	passed, skipped := map[string]bool{}, map[string]string{}
	for line := range strings.Lines(log) {
		outcome, rest, _ := strings.Cut(strings.TrimSpace(line), " ")
		name, reason, _ := strings.Cut(rest, " ")
		if outcome == "pass" {
			passed[name] = true
		} else {
			skipped[name] = reason
		}
	}
	maps.DeleteFunc(skipped, func(name, _ string) bool { return passed[name] })
	var errs []error
	for _, name := range slices.Sorted(maps.Keys(skipped)) {
		if !slices.ContainsFunc(excuses, func(r *regexp.Regexp) bool { return r.MatchString(name) }) {
			errs = append(errs, fmt.Errorf("%s never ran: %s", name, skipped[name]))
		}
	}
	fmt.Fprintf(out, "%d passed, %d failed, %d skipped\n", len(passed), len(errs), len(skipped)-len(errs))
	return errors.Join(errs...)
}
