package cloud

import (
	"math"
	"time"

	"github.com/honeyant/honeyant/capacity/advice"
)

// Sample is how busy a machine was on average, over up to an hour that ended At.
type Sample struct {
	At      time.Time
	Percent float64 // of all its processors
}

const (
	// Lookback is as far back as providers remember what processors did.
	Lookback = 14 * 24 * time.Hour
	// busyPercent makes an hour one of work. Below it are a system's own doings: an update of
	// packages takes minutes, not an hour.
	busyPercent = 10
	// silence is how long samples may lag behind and still tell how the machine is now.
	silence = 6 * time.Hour
)

// IdleFor returns how long a machine has done nothing, as far as its processors tell; more if that
// is as long as anybody remembers. ok is false if it cannot be told.
func IdleFor(m VM, samples []Sample, now time.Time) (idle time.Duration, more, ok bool) {
	if len(samples) == 0 || now.Sub(samples[len(samples)-1].At) > silence {
		return 0, false, false
	}
	for i := len(samples) - 1; i >= 0; i-- {
		if samples[i].Percent >= busyPercent {
			return max(0, now.Sub(samples[i].At)), false, true
		}
	}
	first := samples[0].At.Add(-time.Hour)
	if age := now.Sub(m.Created); age <= now.Sub(first)+time.Hour { // idle since it was made
		return max(0, age), false, true
	}
	return now.Sub(first), true, true
}

// Hours of a month. DigitalOcean and Vultr bill by the hour until a month's price is reached, after
// 672.
const (
	monthHours = 730
	fullHours  = 672
)

// SoFar is about what a machine has cost since it was made.
func SoFar(m VM, now time.Time) advice.Money {
	hours := max(0, now.Sub(m.Created).Hours())
	months := hours / monthHours
	if m.Provider == "digitalocean" || m.Provider == "vultr" {
		whole := math.Floor(months)
		months = whole + min(1, (hours-whole*monthHours)/fullHours)
	}
	return advice.Money{Amount: m.Monthly.Amount * months, Currency: m.Monthly.Currency}
}
