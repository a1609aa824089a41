package lifetime

import (
	"fmt"
	"slices"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/internal/rpc/wire"
)

func (l *life) install(r Release) {
	l.in.Install(r)
	l.machines = []int{0, 1, 2}
	l.awaitSpare()
	l.in.StartDatabase()
	l.query("create table if not exists life (n integer primary key, pad text)")
	l.rows.Resume()
	l.checkRows()
}

// upgrade also goes back once.
func (l *life) upgrade() {
	old := l.awaitSpare().Nodes[0].Version
	l.honeyant("", "upgrade", "--hold")
	for _, r := range []Release{Current, Previous, Current} {
		l.in.Switch(r)
		l.awaitStatus(l.machines[0], "the other version", func(s *api.Status) error {
			for _, n := range members(s) {
				if n.Version == "" || (n.Version == old) != (r == Previous) {
					return fmt.Errorf("%s runs %q", n.ID, n.Version)
				}
			}
			return nil
		})
		l.check()
	}
	l.honeyant("", "upgrade", "--finish")
	l.until("the new formats", func() error {
		var r api.UpgradeReply
		err := l.ask(l.machines[0], &r, "upgrade")
		if err == nil && r.Level != uint32(wire.Newest) {
			return fmt.Errorf("the level is %d", r.Level)
		}
		return err
	})
	l.checkRows()
}

func (l *life) rebootOne() {
	l.in.Reboot(l.machines[0])
	l.check()
}

func (l *life) rebootAll() {
	l.in.Reboot(l.machines...)
	l.check()
}

func (l *life) add() {
	l.grow(Machines)
	l.check()
}

// replace does not wait between the machines: that is the installation's job.
func (l *life) replace() {
	for _, old := range slices.Clone(l.machines[:3]) {
		l.grow(Machines)
		l.in.Retire(old)
		l.machines = l.machines[1:]
	}
	l.check()
}

func (l *life) uninstall() {
	l.rows.Pause()
	l.in.Uninstall()
}
