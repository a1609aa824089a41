// A run of CI grows by a few seconds with each change, and nobody sees which part has grown. So
// each part and each test leaves its time in a file, and the run ends with a table of them.
//
// Times are only reported. They never decide whether a run passes.

package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"
)

// slowestShown is the number of tests in the table.
const slowestShown = 25

// timing is a line of the file of times.
type timing struct {
	Name      string
	Part      bool // a command, and not a test
	Failed    bool
	Elapsed   time.Duration
	Processor time.Duration // of a part, with the processes that it has waited for
}

func timesName(logName string) string { return logName + ".times" }

// appendTo opens a file to which several runs add lines at once.
func appendTo(name string) (*os.File, error) {
	return os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
}

// timePart runs a command, and adds its time to times.
func timePart(times io.Writer, args []string) error {
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Stdout = os.Stdout
	cmd.Stderr = os.Stderr
	began := time.Now()
	failure := cmd.Run()
	if cmd.ProcessState == nil {
		return failure
	}
	err := json.NewEncoder(times).Encode(timing{
		Name:      strings.Join(args, " "),
		Part:      true,
		Failed:    failure != nil,
		Elapsed:   time.Since(began),
		Processor: cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime(),
	})
	return cmp.Or(failure, err)
}

// timeTest adds the time of a test that has ended to times. Subtests count for their test.
func timeTest(times io.Writer, name string, e event) error {
	if e.Test == "" || strings.Contains(e.Test, "/") || e.Action != "pass" && e.Action != "fail" {
		return nil
	}
	elapsed := time.Duration(e.Elapsed * float64(time.Second))
	return json.NewEncoder(times).Encode(timing{Name: name, Failed: e.Action == "fail", Elapsed: elapsed})
}

// printTimes prints the slowest tests, and the parts in the order in which they ended.
func printTimes(out io.Writer, times io.Reader) error {
	var parts, tests []timing
	for decoder := json.NewDecoder(times); decoder.More(); {
		var t timing
		if err := decoder.Decode(&t); err != nil {
			return err
		}
		if t.Part {
			parts = append(parts, t)
		} else {
			tests = append(tests, t)
		}
	}
	slices.SortStableFunc(tests, func(a, b timing) int { return cmp.Compare(b.Elapsed, a.Elapsed) })
	fmt.Fprintln(out, "seconds  slowest tests")
	for _, t := range tests[:min(len(tests), slowestShown)] {
		fmt.Fprintf(out, "%7.0f  %s\n", t.Elapsed.Seconds(), t.label())
	}
	fmt.Fprintln(out, "\nseconds  processor  part")
	for _, t := range parts {
		fmt.Fprintf(out, "%7.0f  %9.0f  %s\n", t.Elapsed.Seconds(), t.Processor.Seconds(), t.label())
	}
	return nil
}

func (t timing) label() string {
	if t.Failed {
		return t.Name + " (FAILED)"
	}
	return t.Name
}
