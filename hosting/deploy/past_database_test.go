package deploy

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/controller"
)

func (d *databases) WithAllRows(_ context.Context, _ *spec.AppDatabase, snapshot string, take func() error) error {
	d.complete = append(d.complete, snapshot)
	return take()
}

func (s *server) WithAllRows(_ context.Context, _ *spec.AppDatabase, _ string, take func() error) error {
	return take()
}

func TestBothSnapshotsOfAFailedMigrationHaveAllRows(t *testing.T) {
	playMigration(t, func(m *migrator) {
		m.failure = "no such column"
		m.send("index.php=3", migrating)
		m.outcome()
		if want := []string{"app.shop.3.db", "app.shop.3.failed.db"}; !slices.Equal(m.complete, want) {
			t.Errorf("%q; want %q", m.complete, want)
		}
	})
}

func TestRowsThatComeAfterTheCheckLeaveNoRestoreStuck(t *testing.T) {
	play(t, func(r *rig) {
		r.sendRestore()
		ctx, kill := context.WithCancel(r.Context())
		defer kill()
		_ = r.resume(ctx, func(ctx context.Context, method string, params, result any) error {
			if method == "snapshot.restore" {
				kill()
			}
			if ctx.Err() != nil {
				return ctx.Err()
			}
			return r.answer(ctx, method, params, result)
		})
		member := controller.Client{Call: r.answer, Mount: r.Mount}
		r.ok(member.Resume(r.Context(), "/apps/shop", map[string]controller.Script{RestoreKind: RestoreScript(&databases{rig: r, lacksRows: true})}))
		r.runs(3, "index.php=1")
	})
}

func TestARollbackEmptiesTablesOnlyOnRequest(t *testing.T) {
	play(t, func(r *rig) {
		r.deployTwice(php)
		way := RollbackTarget{Before: 2, Data: true, Databases: &databases{rig: r, lacksRows: true}}
		if _, err := r.rollback(way); err == nil || !strings.Contains(err.Error(), "lacks rows") || len(r.events) > 0 {
			r.Fatal(err, r.events)
		}
		way.MayEmpty = true
		_, err := r.rollback(way)
		r.ok(err)
		r.runs(4, "index.php=1")
	})
}

func TestADatabaseWithAllRowsOnDiskIsAskedOnceInThePause(t *testing.T) {
	for _, c := range []struct {
		shells, want []string
	}{
		{nil, []string{"app.shop.3.failed.db"}}, // the migration may have made such a table
		{[]string{"web1"}, []string{"app.shop.3.db"}},
	} {
		playMigration(t, func(m *migrator) {
			m.failure, m.onDisk, m.shells = "no such column", true, c.shells
			m.send("index.php=3", migrating)
			events, _ := m.outcome()
			if !slices.Equal(m.complete, c.want) || !strings.HasPrefix(events, migratedEvents) {
				t.Errorf("%q after %s; want %q", m.complete, events, c.want)
			}
		})
	}
}
