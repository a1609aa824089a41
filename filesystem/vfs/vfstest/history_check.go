package vfstest

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"
)

// patience limits a check. Most take under a second, but a wrong history may take for ever.
const patience = 2 * time.Minute

// CheckHistory fails the test if the history is not linearizable. An operation without a result
// must have MaxInt64 as its return time.
func CheckHistory(t testing.TB, model porcupine.Model, ops []porcupine.Operation) {
	t.Helper()
	open := 0
	for _, op := range ops {
		if op.Return == math.MaxInt64 {
			open++
		}
	}
	t.Logf("%d operations, %d of them without an answer", len(ops), open)
	result, info := porcupine.CheckOperationsVerbose(model, ops, patience)
	if result == porcupine.Ok {
		return
	}
	t.Errorf("is the history linearizable? %v; the longest order that explains answers ends with, and cannot go on with:", result)
	parts := [][]porcupine.Operation{ops}
	if model.Partition != nil {
		parts = model.Partition(ops)
	}
	for i, orders := range info.PartialLinearizationsOperations() {
		var longest []porcupine.Operation
		for _, o := range orders {
			if len(o) > len(longest) {
				longest = o
			}
		}
		if len(longest) < len(parts[i]) {
			explain(t, model, longest, parts[i])
		}
	}
}

// explain logs the end of the longest valid order, and the operations that do not fit.
func explain(t testing.TB, model porcupine.Model, order, all []porcupine.Operation) {
	line := func(op porcupine.Operation) string {
		back := "never"
		if op.Return != math.MaxInt64 {
			back = fmt.Sprint((op.Return - all[0].Call) / 1000)
		}
		return fmt.Sprintf("client %3d  %9d .. %9s us  %s", op.ClientId, (op.Call-all[0].Call)/1000, back, model.DescribeOperation(op.Input, op.Output))
	}
	type key struct {
		client int
		call   int64
	}
	placed := map[key]bool{}
	for i, op := range order {
		placed[key{op.ClientId, op.Call}] = true
		if i >= len(order)-25 {
			t.Log("    ", line(op))
		}
	}
	left := slices.DeleteFunc(slices.Clone(all), func(op porcupine.Operation) bool { return placed[key{op.ClientId, op.Call}] })
	slices.SortFunc(left, func(a, b porcupine.Operation) int { return cmp.Compare(a.Return, b.Return) })
	for i, op := range left {
		if i < 8 || op.Return == math.MaxInt64 {
			t.Log("left ", line(op))
		}
	}
}
