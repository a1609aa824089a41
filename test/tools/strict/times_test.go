package main

import (
	"io"
	"regexp"
	"strings"
	"testing"
)

func TestTheTableHasTheSlowestTestsFirstAndEveryPart(t *testing.T) {
	var times, out strings.Builder
	err := record(stream(t,
		event{Action: "pass", Test: "TestQuick", Elapsed: 1},
		event{Action: "pass", Test: "TestSlow/one", Elapsed: 70},
		event{Action: "fail", Test: "TestSlow", Elapsed: 71},
		event{Action: "skip", Test: "TestSkipped"},
	), io.Discard, io.Discard, &times)
	if err != nil {
		t.Fatal(err)
	}
	if err := timePart(&times, []string{"true"}); err != nil {
		t.Error(err)
	}
	if timePart(&times, []string{"sh", "-c", "exit 3"}) == nil {
		t.Error("a part that fails has passed")
	}
	if err := printTimes(&out, strings.NewReader(times.String())); err != nil {
		t.Fatal(err)
	}
	want := regexp.MustCompile(`^seconds  slowest tests
 +71  node:TestSlow \(FAILED\)
 +1  node:TestQuick

seconds  processor  part
 +\d+ +\d+  true
 +\d+ +\d+  sh -c exit 3 \(FAILED\)
$`)
	if !want.MatchString(out.String()) {
		t.Errorf("it prints\n%s", out.String())
	}
}
