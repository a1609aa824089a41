package cloud_test

import (
	"errors"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/capacity/advice"
	"github.com/honeyant/honeyant/provision/cloud"
)

func TestPickPlan(t *testing.T) {
	usd := func(a float64) advice.Money { return advice.Money{Amount: a, Currency: "USD"} }
	plans := []cloud.Plan{
		{ID: "micro_3_0", Name: "micro", MemoryGB: 1, Monthly: usd(7)},
		{ID: "nano_3_0", Name: "nano", MemoryGB: 0.5, Monthly: usd(5)},
		{ID: "nano_ipv6_3_0", Name: "nano-ipv6", MemoryGB: 0.5, Monthly: usd(3.5), OnlyIPv6: true},
		{ID: "atom", Name: "atom", MemoryGB: 0.25, Monthly: usd(1)},
	}
	for name, want := range map[string]string{"": "nano_3_0", "micro": "micro_3_0", "NANO_3_0": "nano_3_0", "nano-ipv6": "nano_ipv6_3_0"} {
		if got, err := cloud.PickPlan(plans, name); err != nil || got.ID != want {
			t.Errorf("%q: %s, %v; want %s", name, got.ID, err, want)
		}
	}
	if _, err := cloud.PickPlan(plans, "mega"); !errors.Is(err, honeyant.Invalid) {
		t.Errorf("a plan that is not there: %v", err)
	}
}

func TestIdleFor(t *testing.T) {
	now := time.Date(2026, 12, 18, 12, 0, 0, 0, time.UTC)
	const day = 24
	// hours makes samples until now: each pair is a number of hours and their percentage.
	hours := func(pairs ...int) (list []cloud.Sample) {
		for i := 0; i < len(pairs); i += 2 {
			for range pairs[i] {
				list = append(list, cloud.Sample{Percent: float64(pairs[i+1])})
			}
		}
		for i := range list {
			list[i].At = now.Add(-time.Duration(len(list)-1-i) * time.Hour)
		}
		return list
	}
	for _, c := range []struct {
		name      string
		ageHours  int
		samples   []cloud.Sample
		idleHours int
		more, ok  bool
	}{
		{"nothing is known", 99, nil, 0, false, false},
		{"at work now", 99, hours(90, 1, 1, 60), 0, false, true},
		{"for three days", 30 * day, hours(day, 50, 3*day, 2), 3 * day, false, true},
		{"since it was made", 5 * day, hours(5*day, 2), 5 * day, false, true},
		{"for longer than anybody remembers", 90 * day, hours(14*day, 2), 14 * day, true, true},
		{"updates of packages are no work", 4 * day, hours(2*day, 1, 1, 7, 2*day-1, 1), 4 * day, false, true},
		{"no samples lately: it may be off", 90 * day, hours(day, 2, 9, 0)[:day], 0, false, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			idle, more, ok := cloud.IdleFor(cloud.VM{Created: now.Add(-time.Duration(c.ageHours) * time.Hour)}, c.samples, now)
			if idle != time.Duration(c.idleHours)*time.Hour || more != c.more || ok != c.ok {
				t.Errorf("%v, more %v, known %v; want %v h, %v, %v", idle, more, ok, c.idleHours, c.more, c.ok)
			}
		})
	}
}

func TestSoFar(t *testing.T) {
	now := time.Now()
	m := cloud.VM{Created: now.Add(-73 * time.Hour), Monthly: advice.Money{Amount: 500, Currency: "JPY"}}
	if got := cloud.SoFar(m, now); got.String() != "¥50" {
		t.Errorf("a tenth of a month of ¥500 is %s", got)
	}
}

func TestTimesAreRemembered(t *testing.T) {
	path := t.TempDir() + "/times.json"
	times := cloud.LoadTimes(path)
	if _, ok := times.Usual("lightsail", cloud.StepSSH); ok {
		t.Error("an estimate out of nothing")
	}
	for _, s := range []int{90, 40, 38, 41, 39} {
		times.Add(cloud.Made{VM: cloud.VM{Provider: "lightsail"}, At: map[cloud.Step]time.Duration{cloud.StepSSH: time.Duration(s) * time.Second}})
	}
	if err := times.Save(); err != nil {
		t.Fatal(err)
	}
	if got, ok := cloud.LoadTimes(path).Usual("lightsail", cloud.StepSSH); !ok || got != 40*time.Second {
		t.Errorf("usually %v, %v", got, ok)
	}
}
