package advice_test

import (
	"testing"

	"github.com/honeyant/honeyant/capacity/advice"
)

// One change is proposed: the one that helps most, and none that costs room or safety.
func TestPropose(t *testing.T) {
	table, err := advice.Builtin()
	if err != nil {
		t.Fatal(err)
	}
	setting := advice.Setting{Hazards: advice.DefaultHazards(), Rates: table.Rates}
	for name, tc := range map[string]struct {
		fleet   string
		used    float64
		change  advice.Change
		machine string
		saves   bool
	}{
		"three that fit":           {"3×lightsail/nano", 5, advice.Keep, "", false},
		"one is far too dear":      {"3×lightsail/nano,lightsail/medium", 5, advice.Drop, "w4", true},
		"one of three is too dear": {"2×lightsail/nano,hetzner/cpx22", 5, advice.Keep, "", false}, // nothing cheaper there has as much room
		"two only":                 {"2×lightsail/nano", 5, advice.AddOne, "", false},
		"full":                     {"3×lightsail/nano", 21, advice.AddOne, "", false},
	} {
		fleet, err := advice.ParseFleet(tc.fleet, table, nil)
		if err != nil {
			t.Fatal(err)
		}
		p, err := advice.Propose(table, fleet, tc.used, setting)
		if err != nil {
			t.Fatal(err)
		}
		if p.Change != tc.change || p.Machine != tc.machine || tc.saves != (p.Saves != nil && p.Saves.Amount > 0) || p.Why == "" {
			t.Errorf("%s: %s %s by %q, saves %v: %s", name, p.Change, p.Machine, p.Plan, p.Saves, p.Why)
		}
		if p.Then.Risk.Tolerates < 1 || p.Then.UsableGB < tc.used {
			t.Errorf("%s: then %.0f GB fit, %d may be lost", name, p.Then.UsableGB, p.Then.Risk.Tolerates)
		}
	}
}
