//go:build linux && !desk

package main

import (
	"errors"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/capacity/advice"
)

func TestPlanNamed(t *testing.T) {
	table, err := advice.Builtin()
	if err != nil {
		t.Fatal(err)
	}
	if p, err := planNamed(table, "lightsail/nano"); err != nil || p.Name != "lightsail/nano" || p.Monthly.Amount <= 0 || p.Traffic <= 0 {
		t.Errorf("%+v, %v", p, err)
	}
	if p, err := planNamed(table, "500JPY"); err != nil || p.Monthly != (advice.Money{Amount: 500, Currency: "JPY"}) {
		t.Errorf("%+v, %v", p, err)
	}
	for _, text := range []string{"lightsail/nona", "5XYZ", "backblaze/b2"} {
		if p, err := planNamed(table, text); !errors.Is(err, honeyant.Invalid) && program().ExitCode(err) != 2 {
			t.Errorf("%s: %+v, %v", text, p, err)
		}
	}
}
