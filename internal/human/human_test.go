package human

import (
	"math"
	"testing"
	"time"
)

func check[T comparable](t *testing.T, write func(T) string, cases map[T]string) {
	t.Helper()
	for in, want := range cases {
		if got := write(in); got != want {
			t.Errorf("%v: %q, want %q", in, got, want)
		}
	}
}

func TestSize(t *testing.T) {
	check(t, Size, map[int64]string{-5: "-5 B", 0: "0 B", 1023: "1023 B", 1024: "1.0 KiB", 1536: "1.5 KiB", 10 << 20: "10 MiB",
		3 << 30: "3.0 GiB", 5 << 40: "5.0 TiB", 5 << 50: "5.0 PiB", math.MaxInt64: "8192 PiB"})
}

func TestBilled(t *testing.T) {
	check(t, Billed, map[int64]string{999: "999 B", 1000: "1.0 kB", 250e6: "250 MB", 1 << 30: "1.1 GB", 20e12: "20 TB"})
}

func TestAbout(t *testing.T) {
	const ms, s, m, h = time.Millisecond, time.Second, time.Minute, time.Hour
	check(t, About, map[time.Duration]string{-40 * ms: "0 s", 0: "0 s", 1720 * ms: "1.7 s", 5 * s: "5 s", 9990 * ms: "10 s", 119 * s: "119 s",
		2 * m: "2 min", 89 * m: "89 min", 90 * m: "2 hours", 35 * h: "35 hours", 36 * h: "2 days", 9600 * h: "400 days"})
}

func TestDuration(t *testing.T) {
	const ms = time.Millisecond
	check(t, Duration, map[time.Duration]string{0: "0s", 35*ms + 400: "35ms", 1234 * ms: "1.2s", 30_004 * ms: "30s", 3_723_400 * ms: "1h2m3s"})
}

func TestExact(t *testing.T) {
	check(t, Exact, map[int64]string{0: "0 B", 500e6: "500 MB", 2e9: "2 GB", 3 << 29: "1.5 GiB", 1000 << 20: "1000 MiB", 1e3: "1 kB", 1234567: "1234567 B"})
}
