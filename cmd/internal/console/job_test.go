package console

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
)

func TestRunJob(t *testing.T) {
	answer := func(result any, err error) api.Method {
		return api.Typed(func(context.Context, map[string]any) (any, error) { return result, err })
	}
	start := answer(api.Job{ID: "1", Name: "count"}, nil)
	for name, c := range map[string]struct {
		daemon api.Methods
		kind   honeyant.Kind
		text   string
	}{
		"a result": {daemon: api.Methods{"count.start": start, "job.get": answer(api.Job{Ended: true, Result: []byte("7")}, nil)}},
		"a failure": {api.Methods{"count.start": start, "job.get": answer(api.Job{Ended: true, Kind: honeyant.Unavailable, Error: "no store"}, nil)},
			honeyant.Unavailable, "no store"},
		"a new leader": {api.Methods{"count.start": start, "job.get": answer(nil, honeyant.E("", honeyant.NotExist, "", nil))},
			honeyant.Unavailable, "the leader changed or restarted, which ended `count`"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir()) // a socket's path must be short
			s, err := api.Listen(".", c.daemon, slog.New(slog.DiscardHandler))
			if err != nil {
				t.Fatal(err)
			}
			defer s.Close()
			got := 0
			err = Console{Dir: "."}.RunJob(t.Context(), "count", nil, &got)
			if c.text == "" && (err != nil || got != 7) || c.text != "" && (!errors.Is(err, c.kind) || !strings.Contains(err.Error(), c.text)) {
				t.Errorf("got %d, %v", got, err)
			}
		})
	}
}

func TestJobLine(t *testing.T) {
	j := api.Job{Stage: "checking", Done: 1, Total: 4, LeftSeconds: 180}
	if got := jobLine(&j, 80); got != "checking [#####               ] 25 %, 3 min left" {
		t.Error(got)
	}
	if got := jobLine(&j, 9); got != "checking" {
		t.Error(got)
	}
}
