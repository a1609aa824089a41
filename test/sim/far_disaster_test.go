package sim_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/test/sim"
)

// mishaps is a colony whose bucket loses objects, and whose files lose their copies.
type mishaps struct {
	*farColony
	chance *rand.Rand
	states []version // of the files, and when each was acknowledged; without those that are spoilt
}

func (m *mishaps) note() {
	m.states = append(m.states, version{time.Now(), maps.Clone(m.files)})
	sim.Sleep(2 * time.Second) // points have their time to the second
}

// step does one thing at random, and says what.
func (m *mishaps) step() string {
	name := fmt.Sprint("d/", m.chance.IntN(4))
	objects := slices.Concat(m.objects(), m.s3.Keys("c/packs/"), m.s3.Keys("c/backups/"))
	key := objects[m.chance.IntN(len(objects))]
	switch choice := m.chance.IntN(10); {
	case choice < 4:
		m.steer("pause", "far") // so that no point sees the file half written
		sim.Sleep(2 * time.Second)
		m.must(m.write(name))
		m.note()
		m.steer("resume", "far")
		sim.Sleep(2 * farEvery)
		return "write " + name
	case choice < 6:
		_ = m.Leader().Command("backup.make", nil, nil) // it may meet a damaged base
		sim.Sleep(2 * farEvery)
		return "keep a point"
	case choice == 6:
		m.s3.Delete(key)
		return "lose " + key
	case choice == 7:
		m.flipObject(key)
		return "flip " + key
	case choice == 8:
		m.spoil(name)
		m.note()
		sim.Sleep(4 * farEvery)
		return "spoil " + name
	}
	m.PowerOff(1)
	m.Start(1)
	m.Leader()
	return "restart"
}

// The oldest time that status states must restore a state of that time, and all of it.
func TestRandomLossesAndTheOldestStatedTime(t *testing.T) {
	rounds := 2
	if !testing.Short() {
		rounds = 40
	}
	for round := range rounds {
		t.Run(fmt.Sprint(round), func(t *testing.T) {
			withFar(t, ids(1), nil, func(f *farColony) {
				m := &mishaps{farColony: f, chance: rand.New(rand.NewPCG(f.Seed, uint64(round)))}
				m.must(m.policy("d", "trash=off"))
				for i := range 4 {
					m.must(m.write(fmt.Sprint("d/", i)))
				}
				m.note()
				m.setWords("d", "far=cold")
				m.awaitCurrent()
				for range 16 {
					t.Log(m.step())
				}
				sim.Sleep(70 * time.Second)
				m.verified(m.startVerify(true))
				sim.Sleep(70 * time.Second)
				m.restoreOldest(m.lag())
			})
		})
	}
}

func (m *mishaps) restoreOldest(s api.FarStatus) {
	m.TB.Logf("%+v", s)
	if s.PastPoints == 0 {
		if all := status(m.Cluster); all.Health == "ok" {
			m.TB.Errorf("the past is gone, and status says %q", all.Summary)
		}
		return
	}
	i := slices.IndexFunc(m.states, func(v version) bool { return v.at.After(s.PastFrom.Add(time.Second)) })
	if i < 0 {
		i = len(m.states)
	}
	m.restores(version{s.PastFrom, m.states[i-1].files})
}
