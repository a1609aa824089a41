package promises

// Somebody starts an image of a machine, and deletes it later. Whether the colony has refused or
// used it meanwhile, status must be right afterwards.

import (
	"errors"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/test/sim"
)

// cloneStep has Other 0 if the original runs on, 1 if it falls for a moment after the image has
// started, and 2 if it is cut off while the image runs.
func cloneStep(t *rapid.T) step {
	return step{Kind: clone, Who: rapid.IntRange(0, 6).Draw(t, "who"), Other: rapid.IntRange(0, 2).Draw(t, "original"),
		Fall: one(powerOff, killed, stopped).Draw(t, "fall")}
}

func (r *colony) clone(s step) {
	if len(r.fell) > 0 {
		return
	}
	r.rest() // earlier cuts end, and heal all links
	original := r.c.Host(r.who(s.Who))
	image := original.Clone(original.Image())
	defer image.Delete()
	if s.Other == 2 && r.mayGo(original.ID) {
		r.standIn(original, image)
		return
	}
	r.startRefused(image)
	if s.Other == 1 && r.mayGo(original.ID) {
		r.ledger.risk(ever)
		r.fall(s.Fall, original.ID)
		r.startRefused(image)
		r.start(original.ID)
	}
	r.burst(2, 20_000)
}

func (r *colony) startRefused(image *sim.Host) {
	err := image.TryStart()
	r.say("an image of %v is started%s", image.ID, outcome(err))
	if !errors.Is(err, config.ErrClone) {
		r.witness.breaks("an image takes the place of a machine that lives", "%v", image.ID)
		panic(over{})
	}
}

// standIn lets the image take copies that the original never gets.
func (r *colony) standIn(original, image *sim.Host) {
	id := original.ID
	r.say("%v is cut off, and an image of it takes its place", id)
	r.ledger.risk(ever)
	r.ledger.disturbed(4 * rest)
	r.ledger.fell(r.up()) // as in a cut
	r.c.World.Isolate(id)
	r.c.World.Cut(id, image.Link())
	sim.Sleep(rest)
	if err := image.TryStart(); err != nil {
		r.witness.breaks("a restored machine does not start", "%v", err)
		panic(over{})
	}
	sim.Sleep(rest)
	r.gone[id] = true // no program writes there
	r.burst(2, 20_000)
	delete(r.gone, id)
	r.say("the image is deleted, and %v is reached again", id)
	image.Delete()
	r.c.Heal()
	r.ledger.disturbed(rest)
	r.ledger.risk(rest)
	sim.Sleep(noticed + time.Second)
}

// The few random plans of a short run may have no image.
func TestStatusKeepsItsPromisesAfterImages(t *testing.T) {
	large := machine{Capacity: 2 << 30}
	broken, story := play(t, &plan{Seed: 1, Machines: []machine{large, large, large},
		Steps:  []step{{Kind: clone, Who: 1, Other: 1}, {Kind: clone, Who: 0, Other: 2}},
		Trials: []trial{{}, {After: rest}}})
	if told := strings.Join(story, "\n"); broken != "" || !strings.Contains(told, "takes its place") {
		t.Errorf("%s:\n%s", broken, told)
	}
}
