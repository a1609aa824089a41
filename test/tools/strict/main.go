// Command strict keeps tests from being left out silently. CI runs every go test through it:
//
//	strict LOG test ARGS...   runs go test ARGS, and adds each test's outcome to LOG
//	strict LOG time COMMAND   runs a part of CI, and adds its time to LOG.times
//	strict LOG times          prints the times of the parts and of the slowest tests
//	strict LOG check LIST     fails for each test that only skipped, unless LIST excuses it
//
// A run fails if it has no test at all, as when -run names a test that was renamed. It also fails
// if all its tests skip, whatever LIST excuses.
package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "strict:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	switch {
	case len(args) >= 2 && args[1] == "test":
		return goTest(args[0], args[2:])
	case len(args) >= 3 && args[1] == "time":
		times, err := appendTo(timesName(args[0]))
		if err != nil {
			return err
		}
		defer times.Close()
		return timePart(times, args[2:])
	case len(args) == 2 && args[1] == "times":
		times, err := os.Open(timesName(args[0]))
		if err != nil {
			return err
		}
		defer times.Close()
		return printTimes(os.Stdout, times)
	case len(args) == 3 && args[1] == "check":
		log, err := os.ReadFile(args[0])
		if err != nil {
			return err
		}
		list, err := os.ReadFile(args[2])
		if err != nil {
			return err
		}
		return check(os.Stdout, string(log), string(list))
	}
	return errors.New("usage: strict LOG test ARGS... | time COMMAND... | times | check LIST")
}

func goTest(logName string, args []string) error {
	log, err := appendTo(logName)
	if err != nil {
		return err
	}
	defer log.Close()
	times, err := appendTo(timesName(logName))
	if err != nil {
		return err
	}
	defer times.Close()
	cmd := exec.Command("go", append([]string{"test", "-json"}, args...)...)
	cmd.Stderr = os.Stderr
	events, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	var printed strings.Builder
	err = record(events, io.MultiWriter(os.Stdout, &printed), log, times)
	fmt.Print(recap(printed.String()))
	events.Close() // else go test would block on a reader that gave up
	return errors.Join(cmd.Wait(), err)
}
