package advice

import "testing"

func TestMachinesTakeTurnsInASharedDirectory(t *testing.T) {
	written := func(rttMS float64) Written {
		c := Colony{Machines: evens(3), Way: WaySpread, Copies: 2}
		for i := range c.Machines {
			c.Machines[i].Speed.Value, c.Machines[i].RTT.Value = 1, rttMS
		}
		o, err := Evaluate("", c, Setting{})
		if err != nil {
			t.Fatal(err)
		}
		return o.Create
	}
	// As measured, two machines together create 0.56 times as many files as one alone.
	w := written(1)
	near(t, "one of two", w.Shared.PerSecond, w.Alone.PerSecond*0.56/2)
	near(t, "16 threads on one processor", w.Many.PerSecond, w.Shared.PerSecond)

	// Each turn of 80 ms is followed by a commit of two round trips and an fsync.
	w = written(159)
	near(t, "one of two that are far apart", w.Shared.PerSecond, w.Alone.PerSecond*80/(2*(80+320)))
}

// A run of test/lab/model.py, with the disks, round trips and processors that it measured. The
// rates are the means of two rounds.
func TestSmallFilesBesideTheLab(t *testing.T) {
	c := Colony{Machines: evens(4), Way: WaySpread, Copies: 2}
	for i := range c.Machines {
		m := &c.Machines[i]
		m.Net.Value, m.RTT.Value, m.Fsync.Value, m.DiskWrite.Value, m.DiskRead.Value = 28.68, 0.045, 0.85, 380, 942
		m.Speed.Value, m.Cores.Value, m.MemoryGB.Value = 0.61, 2, 0.5
	}
	c.Machines[3].DiskGB.Value = 0 // only mounts
	o, err := Evaluate("", c, Setting{})
	if err != nil {
		t.Fatal(err)
	}
	for _, row := range []struct {
		what     string
		model    SmallFiles
		measured float64
	}{
		{"create", o.Create.Alone, 4556}, {"create in a shared directory", o.Create.Shared, 1542},
		{"fsync 4 KiB", o.Create.Fsynced, 454}, {"fsync 64 KiB", o.Create.Safe, 112}, {"open", o.Open.One, 1484},
	} {
		ratio := row.model.PerSecond / row.measured
		t.Logf("%s: model %.0f/s, measured %.0f/s, ratio %.2f", row.what, row.model.PerSecond, row.measured, ratio)
		if ratio < 0.6 || ratio > 1.25 {
			t.Errorf("%s: %s, but %.0f/s were measured", row.what, row.model.Step, row.measured)
		}
	}
}
