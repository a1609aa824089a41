package sim_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/test/sim"
)

// advice returns what a finished drain says, and the warning before a removal.
func (f *farColony) advice(machine string) (note, warning string) {
	var p api.DrainProgress
	f.must(f.Leader().Command("node.drained", api.Target{Node: machine}, &p))
	var w api.Warning
	f.must(f.Leader().Command("node.try", api.NodeChange{Node: machine, Remove: true}, &w))
	return p.SafeNote, w.Warning
}

func TestDrainedFarMachineNamesThePointsThatNeedIt(t *testing.T) {
	withFar(t, ids(1, 2), ids(3, 4), func(f *farColony) {
		f.start("d", "")
		f.must(f.write("d/f"))
		for i := range 100 { // with more metadata, the later points are differential
			f.must(sim.Files{Host: f.Leader()}.Put(f.TB.Context(), fmt.Sprint("d/", i), randomBytes(4000)))
		}
		f.awaitKept(f.backUpNow)
		f.must(f.Leader().Command("node.drain", api.DrainRequest{Node: "n3"}, nil))
		sim.Sleep(3 * time.Minute)
		note, warning := f.advice("n3")
		if !strings.Contains(note, "recovery point") || !strings.Contains(warning, "recovery point") {
			t.Errorf("with points from before the drain: %q, %q", note, warning)
		}

		f.keepDays(0)
		sim.Sleep(2 * time.Minute)
		f.awaitKept(func() { f.keepDays(7) })
		note, warning = f.advice("n3")
		if !strings.Contains(note, "holds nothing") || warning != "" {
			t.Errorf("with points from after the drain: %q, %q", note, warning)
		}
		f.must(f.Leader().Command("node.remove", api.RemoveRequest{Node: "n3"}, nil))
		sim.Sleep(2 * time.Second)
		if f.lag().LagSeconds == nil {
			t.Error("the removal has ended the cover")
		}
	})
}

func TestPointsOutliveTheDrainOfAFarMachine(t *testing.T) {
	withFar(t, ids(1), ids(2, 3), func(f *farColony) {
		f.start("d", "trash=off")
		good := f.overwrite()
		f.awaitKept(f.backUpNow)
		source := f.source()
		source.At = time.Now()
		drained := "n3"
		if f.used(ids(2)) > f.used(ids(3)) {
			drained = "n2"
		}
		f.must(f.Leader().Command("node.drain", api.DrainRequest{Node: drained}, nil))
		sim.Sleep(3 * time.Minute)
		if note, _ := f.advice(drained); note == "" {
			f.TB.Fatal("the drain has not finished")
		}
		f.overwrite()
		f.awaitKept(f.backUpNow)
		sim.Sleep(15 * time.Minute)

		f.PowerOff(1)
		f.files = good
		restored := f.restore(source)
		f.Stop(3) // it has halted for the new incarnation, and no service restarts it here
		f.Start(3)
		f.readAll(restored)
	})
}
