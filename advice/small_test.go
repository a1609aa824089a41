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

	// Each turn of 80 ms is followed by a commit of two round trips and two fsyncs.
	w = written(158)
	near(t, "one of two that are far apart", w.Shared.PerSecond, w.Alone.PerSecond*80/(2*(80+320)))
}
