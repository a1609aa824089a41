package upgrade_test

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"testing"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/provision/localcluster"
	"github.com/honeyant/honeyant/test/internal/released"
)

// In the middle of an upgrade, a machine loses a part of its disk and is refilled by machines of
// the other version. Then the leader fails, so that the colony needs the refilled one.
func TestRefillAmongVersions(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes minutes: make suite NAME=refill")
	}
	emptyStore := func(m *machine) { m.Erase("store") }
	emptyMetadata := func(m *machine) { m.Erase("raft", "meta") }
	damageMetadata := func(m *machine) {
		tables, _ := filepath.Glob(filepath.Join(m.Dir, "meta/*/*.sst"))
		if len(tables) == 0 {
			m.Colony.T.Fatalf("%s has no tables", m.Name)
		}
		for _, table := range tables {
			m.FlipBitAt(table, 0, rand.New(rand.NewPCG(1, 0)))
		}
		m.Erase("raft") // or it would need nobody
	}
	old, now := released.Program(t, released.Previous().Commit), present(t)
	for _, c := range []struct {
		name, others, victim string
		harm                 func(*machine)
	}{
		{"new store", old, now, emptyStore},
		{"new metadata", old, now, emptyMetadata},
		{"new damaged metadata", old, now, damageMetadata},
		{"old store", now, old, emptyStore},
		{"old metadata", now, old, emptyMetadata},
	} {
		t.Run(c.name, func(t *testing.T) {
			colony := localcluster.Start(t, localcluster.Options{Program: old, NoMounts: true})
			for i, m := range colony.Machines {
				if program := []string{c.others, c.others, c.victim}[i]; program != old {
					whole(colony.Machines[0])
					m.Stop()
					m.Program = program
					m.Start()
				}
			}
			refill(t, colony, c.harm)
		})
	}
}

// refill harms the last machine.
func refill(t *testing.T, c *localcluster.Colony, harm func(*machine)) {
	const enough = 60 // files
	one, victim := c.Machines[0], c.Machines[2]
	whole(one)
	l := work(t, c.Machines)
	until(one, "there are files", func() error {
		l.mu.Lock()
		defer l.mu.Unlock()
		if len(l.files) < enough || len(l.count) == 0 {
			return fmt.Errorf("%d files, %d counts", len(l.files), len(l.count))
		}
		return nil
	})
	whole(one)
	victim.Stop()
	harm(victim)
	awaitOtherLeader(one, victim)
	victim.Start()
	catchUp(victim, one)
	l.end()
	until(one, "fsck finds all well", func() error {
		var stores []api.StoreStatus
		one.Ask(localcluster.CallLimit, &stores, "store", "ls")
		for _, s := range stores {
			if s.State == "missing" {
				one.Call(localcluster.CallLimit, "store", "rm", s.ID) // as status advises; if it fails, so does fsck
			}
		}
		var report api.FsckReport
		_, err := one.Ask(localcluster.CallLimit, &report, "fsck")
		if err == nil && !report.OK {
			err = fmt.Errorf("%+v", report)
		}
		return err
	})
	whole(one)
	dead := c.Leader(one)
	if dead == victim {
		dead = one
	}
	dead.Kill()
	l.check(slices.DeleteFunc(slices.Clone(c.Machines), func(m *machine) bool { return m == dead }))
}

func awaitOtherLeader(ask, stopped *machine) {
	until(ask, "another machine leads", func() error {
		s, err := ask.Status()
		if err == nil && (s.Leader == "" || s.Leader == stopped.Name) {
			err = fmt.Errorf("%q leads", s.Leader)
		}
		return err
	})
}
