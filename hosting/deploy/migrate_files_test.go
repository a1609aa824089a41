package deploy

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/source"
)

// writeAsApp gives the files to the application's user, as if its migration had written them.
func (m *migrator) writeAsApp(files string) {
	app, err := spec.LoadApp(m.Context(), m.store, "shop")
	m.ok(err)
	m.write(m.Mount+"/apps/shop", files)
	for pair := range strings.FieldsSeq(files) {
		name, _, _ := strings.Cut(pair, "=")
		m.ok(os.Chown(m.Mount+"/apps/shop/"+name, int(app.UID), int(app.UID)))
	}
}

// reports checks what status would say. Without texts, it must say nothing.
func (m *migrator) reports(texts ...string) {
	m.Helper()
	live, err := spec.ListLiveApps(m.Context(), m.store)
	m.ok(err)
	all, err := spec.ListMigrations(m.Context(), m.store, live, time.Now())
	m.ok(err)
	if len(all) != min(len(texts), 1) {
		m.Fatalf("the reports are %+v, want %q", all, texts)
	}
	for _, r := range all {
		m.said = r.Title() + " " + r.Data() + " " + r.Do()
	}
	m.says(texts...)
}

func (m *migrator) failMigration() {
	m.failure = "It exited."
	m.send("index.php=3", migrating)
	m.reports("is migrating shop to release 3")
	m.outcome()
}

func TestAnUndoNamesWhatItSetsAside(t *testing.T) {
	playMigration(t, func(m *migrator) {
		m.writeAsApp("orders=whole gone=kept")
		m.whileMigrating = func() {
			m.writeAsApp("orders=half cache/new=1")
			m.ok(os.Remove(m.Mount + "/apps/shop/gone"))
		}
		m.whileRestoring = func() { m.reports("has failed", "is undoing the migration") }
		m.failMigration()
		m.runs(2, "orders=whole gone=kept cache/new=")
		m.reports("are as they were before", "app.shop.3.failed.db", "aside: cache/new and orders.")
		time.Sleep(25 * time.Hour)
		m.reports()
	})
}

func TestAnUndoLeavesTheFileOfAnotherUser(t *testing.T) {
	playMigration(t, func(m *migrator) {
		m.write(m.Mount, "apps/shop/invoices/1=first")
		m.whileMigrating = func() { m.write(m.Mount, "apps/shop/invoices/2=second") }
		m.failMigration()
		m.runs(2, "invoices/1=first invoices/2=second")
		const stay = "stay as the migration has left them, because another user has written invoices/2 meanwhile"
		m.reports(stay, "--before 3 --data")
		time.Sleep(25 * time.Hour)
		m.changeVariables(map[string]string{"KEY": "1"})
		m.reports(stay)
		m.deployer = nil
		m.deploy("index.php=mended", source.Request{Migrate: new("")})
		m.reports()
	})
}

func TestMigratedDataAreReportedUntilTheyHaveGone(t *testing.T) {
	playMigration(t, func(m *migrator) {
		const wayBack = "--before 3 --data"
		m.shells = []string{"n1"}
		m.failMigration()
		m.reports(wayBack)

		m.shells = nil
		m.send("index.php=4", migrating)
		m.outcome()
		m.reports("release 4 has failed", "as they were before", "earlier migration to release 3", wayBack)

		m.goesBack(RollbackTarget{})
		m.reports(wayBack)
		m.goesBack(RollbackTarget{Data: true, Before: 4, Databases: m})
		m.reports(wayBack)
		m.goesBack(RollbackTarget{Data: true, Before: 3, Databases: m})
		m.reports()
	})
}

func TestAWriteDuringTheUndoIsNamed(t *testing.T) {
	playMigration(t, func(m *migrator) {
		m.whileRestoring = func() { m.write(m.Mount, "apps/shop/invoice=late") }
		m.failMigration()
		m.reports("has written invoice during the undo; only the snapshot replaced has that")
	})
}

func TestDataAreAsBeforeOnlyIfTheyAreFoundSo(t *testing.T) {
	playMigration(t, func(m *migrator) {
		m.writeAsApp("orders=whole")
		m.afterRestore = func() { m.ok(os.Remove(m.Mount + "/apps/shop/orders")) }
		m.failMigration()
		m.reports("!as they were", "differ from the snapshot now: orders.")
	})
}

func TestAnUndoThatLacksFilesGivesWayToTheMigratedData(t *testing.T) {
	playMigration(t, func(m *migrator) {
		m.whileMigrating = func() { m.writeAsApp("orders=half") }
		m.missing = 1
		m.failMigration()
		m.runs(2, "orders=half")
		m.reports("cannot restore them exactly")
		if strings.Contains(strings.Join(m.events, ","), "restore app.shop.3.db") {
			t.Errorf("the database has gone back alone: %q", m.events)
		}
	})
}

func TestAMigrationThatWorksIsReportedOnlyIfItsReleaseIsTakenBack(t *testing.T) {
	playMigration(t, func(m *migrator) {
		before := m.live().Sites[0]
		m.send("index.php=3", migrating)
		m.outcome()
		m.reports()
		defined(before.Key(), before)(m)
		m.reports("Release 3 of shop has failed after its migration", "stay as the migration has left them")
	})
}
