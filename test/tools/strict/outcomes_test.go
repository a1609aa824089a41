package main

import (
	"encoding/json"
	"io"
	"strings"
	"testing"
)

func stream(t *testing.T, events ...event) io.Reader {
	var b strings.Builder
	for _, e := range events {
		e.Package = module + "node"
		if err := json.NewEncoder(&b).Encode(e); err != nil {
			t.Fatal(err)
		}
	}
	return strings.NewReader(b.String())
}

func TestOnlyFailuresArePrinted(t *testing.T) {
	var out, log strings.Builder
	err := record(stream(t,
		event{Action: "output", Test: "TestGood", Output: "chatter\n"}, event{Action: "pass", Test: "TestGood"},
		event{Action: "output", Test: "TestBad", Output: "seed 7\n"}, event{Action: "fail", Test: "TestBad"},
		event{Action: "output", Test: "TestMount", Output: "  needs root\n"},
		event{Action: "output", Test: "TestMount", Output: "--- SKIP\n"}, event{Action: "skip", Test: "TestMount"},
		event{Action: "output", Test: "TestHangs", Output: "panic: timed out\n"},
		event{Action: "output", Output: "FAIL node\n"},
	), &out, &log, io.Discard)
	if err != nil || out.String() != "seed 7\nFAIL node\npanic: timed out\n" {
		t.Errorf("printed %q, %v", out.String(), err)
	}
	if log.String() != "pass node:TestGood \nskip node:TestMount needs root\n" {
		t.Errorf("logged %q", log.String())
	}
}

func TestARaceIsPrintedAlthoughItsTestPassed(t *testing.T) {
	var out strings.Builder
	err := record(stream(t,
		event{Action: "output", Test: "TestAll/one", Output: "WARNING: DATA RACE\n"},
		event{Action: "output", Test: "TestAll/one", Output: "Read at\n"}, event{Action: "pass", Test: "TestAll/one"},
		event{Action: "output", Test: "TestAll", Output: "race detected\n"}, event{Action: "fail", Test: "TestAll"},
	), &out, io.Discard, io.Discard)
	if err != nil || out.String() != "WARNING: DATA RACE\nRead at\nrace detected\n" {
		t.Errorf("printed %q, %v", out.String(), err)
	}
}

func TestARunWithoutTestsFails(t *testing.T) {
	if record(stream(t, event{Action: "pass"}), io.Discard, io.Discard, io.Discard) == nil {
		t.Error("it passed")
	}
	if record(stream(t, event{Action: "skip", Test: "TestWeek"}, event{Action: "pass"}), io.Discard, io.Discard, io.Discard) == nil {
		t.Error("it passed with a test that only skipped")
	}
}

func TestASkipNeedsAnExcuseOrAnotherRun(t *testing.T) {
	const log = "skip a:TestLater short\npass a:TestLater \nskip a:TestSoak long\nskip a:TestSoakTwice needs root\n"
	var out strings.Builder
	err := check(&out, log, "# a comment\n\na:TestSoak # takes hours\n")
	if err == nil || err.Error() != "a:TestSoakTwice never ran: needs root" || out.String() != "1 passed, 1 failed, 1 skipped\n" {
		t.Errorf("%q, %v", out.String(), err)
	}
	if err := check(io.Discard, log, "a:TestSoak.*"); err != nil {
		t.Error(err)
	}
}

func TestTheRecapHasTheSeedAndTheErrorButNoLogs(t *testing.T) {
	printed := "    a_test.go:1: SEED=7\n" + strings.Repeat("    a_test.go:2: a step\n", 20) +
		"    a_test.go:3: wrong bytes\n    colony.go:4: log of n1:\n        level=INFO\n--- FAIL: TestA\n"
	want := "In short:\n  a_test.go:1: SEED=7\n" + strings.Repeat("  a_test.go:2: a step\n", recapLines-2) + "  a_test.go:3: wrong bytes\n"
	if got := recap(printed); got != want {
		t.Errorf("got %q", got)
	}
	if got := recap("    a_test.go:5: two of them:\n        one\n    a_test.go:6: n2:\n        level=INFO\n"); got != "In short:\n  a_test.go:5: two of them:\n" {
		t.Errorf("after a failure of several lines: %q", got)
	}
	if got := recap("ok  \tnode\t1s\n"); got != "" {
		t.Errorf("after a success: %q", got)
	}
}

func TestTheRecapSaysWhyATestCrashed(t *testing.T) {
	for _, reason := range []string{
		"panic: test timed out after 10m0s",
		"fatal error: concurrent map writes",
		"SIGSEGV: segmentation violation",
		"ThreadSanitizer: CHECK failed: tsan_rtl.cpp:282",
	} {
		printed := "    a_test.go:1: a step\n" + reason + "\n\ngoroutine 7 [running]:\npanic({0x1, 0x2})\n\ta.go:2 +0x73\n"
		want := "In short:\n  a_test.go:1: a step\n  " + reason + "\n"
		if got := recap(printed); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
