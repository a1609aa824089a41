package localcluster

import (
	"errors"
	"fmt"
	"io"
	"runtime"
	"slices"
	"sync"
)

// Script is the T of a program that is no test. Call the colony inside Try, and End at last.
type Script struct {
	Log io.Writer // gets errors and the daemons' logs after one; may be nil

	mu       sync.Mutex // guards all below
	cleanups []func()
	failures []error
}

// Try runs f until it returns or fails fatally. It returns the failures of that time.
func (s *Script) Try(f func()) error {
	before := len(s.errors())
	done := make(chan struct{})
	go func() {
		defer close(done)
		f()
	}()
	<-done
	return errors.Join(s.errors()[before:]...)
}

// End removes the colonies.
func (s *Script) End() (err error) {
	s.mu.Lock()
	cleanups := s.cleanups
	s.cleanups = nil
	s.mu.Unlock()
	for _, f := range slices.Backward(cleanups) {
		err = errors.Join(err, s.Try(f))
	}
	return err
}

func (s *Script) errors() []error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.failures
}

// Helper implements T.
func (s *Script) Helper() {}

// Cleanup implements T.
func (s *Script) Cleanup(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.cleanups = append(s.cleanups, f)
}

// Failed implements T.
func (s *Script) Failed() bool { return len(s.errors()) > 0 }

// Logf implements T.
func (s *Script) Logf(format string, args ...any) {
	if s.Log != nil {
		fmt.Fprintf(s.Log, format+"\n", args...)
	}
}

// Errorf implements T.
func (s *Script) Errorf(format string, args ...any) {
	s.Logf(format, args...)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.failures = append(s.failures, fmt.Errorf(format, args...))
}

// Fatalf implements T.
func (s *Script) Fatalf(format string, args ...any) {
	s.Errorf(format, args...)
	runtime.Goexit()
}

// Skipf implements T. A script cannot skip, so it fails.
func (s *Script) Skipf(format string, args ...any) { s.Fatalf(format, args...) }
