package mounts

import (
	"os/exec"
	"testing"

	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/rpc/wire"
)

type nodeAtLevel struct {
	Node
	level wire.Level
}

func (n nodeAtLevel) Level() wire.Level { return n.level }

// A daemon of version 0.2.0 would carry out an echo that it inherits.
func TestNoEchoesWhileOlderDaemonsMayFollow(t *testing.T) {
	for level, want := range map[wire.Level]bool{2: false, 3: true} {
		m := New(t.Context(), Options{Config: &config.Config{Inotify: true}, Node: nodeAtLevel{level: level}, Echo: func() *exec.Cmd { return nil }})
		if got := m.echo("/m").Enabled(); got != want {
			t.Errorf("at level %d: %v", level, got)
		}
	}
}
