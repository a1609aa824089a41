//go:build linux && !desk

package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/registry/registrytest"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/hosting/deploy"
)

// colonyWithReleases has an application whose fourth release is live. It refuses snapshots and
// procedures, so a rollback fails once it has stored its release. refused gets the procedure.
func colonyWithReleases(t *testing.T, refused chan<- controller.Procedure) registry.Client {
	const last, user = 4, 70001
	var saved []snapshot.Snapshot
	for n := 2; n <= last; n++ {
		saved = append(saved, snapshot.Snapshot{Name: spec.FilesSnapshot("shop", n), State: snapshot.Ready})
	}
	answer := func(value any, err error) func(context.Context, json.RawMessage) (any, error) {
		return func(context.Context, json.RawMessage) (any, error) { return value, err }
	}
	colony, dir := registrytest.New(), spec.AppDir("shop")
	_, mount := colonyOfUsersWith(t, api.Methods{
		"registry.get":  passOn[registry.Query](colony, "registry.get"),
		"registry.list": passOn[registry.Query](colony, "registry.list"),
		"registry.put": func(ctx context.Context, raw json.RawMessage) (any, error) {
			var change registry.Change
			var p controller.Procedure
			if json.Unmarshal(raw, &change) == nil && json.Unmarshal(change.Value, &p) == nil && p.Kind == deploy.RestoreKind {
				refused <- p
				return nil, honeyant.Invalid
			}
			return passOn[registry.Change](colony, "registry.put")(ctx, raw)
		},
		string(snapshot.LsMethod):            answer(saved, nil),
		string(snapshot.CreateMethod):        answer(nil, honeyant.Invalid),
		string(controller.ChangeCheckMethod): answer(controller.Reply{}, nil),
	})
	records := map[string]any{spec.AppKey("shop"): spec.App{Name: "shop", UID: user, Last: last, Worked: last}}
	site := spec.Site{Name: "shop.test", PHP: dir, Home: dir, UID: user}
	for n := 1; n <= last; n++ {
		r := spec.ReleaseRecord{App: "shop", Number: n, Previous: n - 1, Files: strings.Repeat("a", 64)}
		r.Spec.Kind, r.Spec.Sites = spec.PHPApp, []string{site.Name}
		records[spec.ReleaseKey("shop", n)], site.Release = r, r.Named()
	}
	records[site.Key()] = site
	for key, record := range records {
		text, err := json.Marshal(record)
		if err := errors.Join(err, colony.Put(t.Context(), key, text), os.MkdirAll(mount+dir, 0o755)); err != nil {
			t.Fatal(err)
		}
	}
	return colony
}

func TestARollbackGoesWhereItsFlagsSay(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root changes applications")
	}
	withoutInput(t)
	const refused = "refused"
	for flags, want := range map[string]string{
		"":           "release 3",
		"--to 1":     "release 1",
		"--before 3": "release 2",

		"--data --yes":                      "release 3, data from before 4, may empty: false",
		"--data --yes --to 1":               "release 1, data from before 2, may empty: false",
		"--data --yes --before 3":           "release 2, data from before 3, may empty: false",
		"--data --yes --allow-empty-tables": "release 3, data from before 4, may empty: true",

		"--data":                     refused,
		"--to 1 --before 3":          refused,
		"--to 9":                     refused,
		"--at night":                 refused,
		"--allow-empty-tables --yes": refused,
	} {
		t.Run(flags, func(t *testing.T) {
			procedures := make(chan controller.Procedure, 1)
			colony := colonyWithReleases(t, procedures)
			_, code := output(t, strings.Fields("app rollback shop "+flags)...)
			got := refused
			if r, err := spec.LoadRelease(t.Context(), colony, "shop", 5); err == nil {
				got = fmt.Sprint("release ", r.Cause.BackTo)
			}
			if len(procedures) > 0 {
				var order struct {
					Undone   int  `json:"undone"`
					MayEmpty bool `json:"may_empty"`
				}
				if err := json.Unmarshal((<-procedures).Order, &order); err != nil {
					t.Fatal(err)
				}
				got += fmt.Sprintf(", data from before %d, may empty: %t", order.Undone, order.MayEmpty)
			}
			if got != want || code == command.Done {
				t.Errorf("got %s with the exit code %d, want %s", got, code, want)
			}
		})
	}
}
