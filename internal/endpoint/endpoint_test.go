package endpoint

import (
	"context"
	"testing"
)

func TestWhatATransportGets(t *testing.T) {
	const (
		double Method[int, int]   = "double"
		ping   Method[None, None] = "ping"
	)
	var got [3]any
	via := func(_ context.Context, method string, params, result any) error {
		got = [3]any{method, params, result}
		return nil
	}
	expect := func(err error, want ...any) {
		t.Helper()
		if err != nil || got != [3]any(want) {
			t.Errorf("got %#v, want %#v: %v", got, want, err)
		}
	}
	var reply int
	expect(double.Call(t.Context(), via, 2, &reply), "double", 2, &reply)
	expect(double.Call(t.Context(), via, 0, nil), "double", 0, nil)
	expect(double.Query(t.Context(), via, &reply), "double", nil, &reply)
	expect(ping.Call(t.Context(), via, None{}, nil), "ping", nil, nil)
}
