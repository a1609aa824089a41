package syncx_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"github.com/honeyant/honeyant/internal/syncx"
)

func TestTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		two := syncx.New(2)
		gone, cancel := context.WithCancelCause(t.Context())
		cause := errors.New("enough")
		cancel(cause)
		for range 2 {
			if err := two.Take(gone); err != nil {
				t.Fatalf("a free place is refused: %v", err)
			}
		}
		if err := two.Take(gone); err != cause {
			t.Errorf("waiting ended with %v", err)
		}
		got := make(chan error)
		go func() { got <- two.Take(t.Context()) }()
		synctest.Wait()
		select {
		case <-got:
			t.Fatal("three have two places")
		default:
		}
		two.Give()
		if err := <-got; err != nil {
			t.Error(err)
		}
	})
}
