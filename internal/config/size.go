package config

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/parse"
)

// Size is a number of bytes.
type Size int64

// ParseSize reads "20GiB", "20Gi", "500MB", "1.5 GiB", "96M" (MiB) or a plain number of bytes.
// Errors: Invalid, also for a fraction of a byte.
func ParseSize(s string) (int64, error) {
	size, err := parse.ReadSize(s)
	switch {
	case err != nil:
		return 0, honeyant.E("config.ParseSize", honeyant.Invalid, s, err)
	case size.Absurd:
		return 0, honeyant.E("config.ParseSize", honeyant.Invalid, "", errors.New(size.Doubt))
	}
	return size.Bytes, nil
}

// String returns the size in the largest unit that needs no fraction.
func (s Size) String() string {
	for i, prefix := range "TGMK" {
		if unit := Size(1) << (40 - 10*i); s != 0 && s%unit == 0 {
			return fmt.Sprintf("%d%ciB", s/unit, prefix)
		}
	}
	return strconv.FormatInt(int64(s), 10)
}

// ParseDuration reads "10m", "1h30m", "2d" (24 h each), "4w", "3mo", "1y". Errors: Invalid.
func ParseDuration(s string) (time.Duration, error) {
	const op = "config.ParseDuration"
	d, err := parse.Duration(s)
	if err != nil {
		return 0, honeyant.E(op, honeyant.Invalid, s, err)
	}
	return d, nil
}

// DurationText formats d as briefly as possible.
func DurationText(d time.Duration) string {
	if d >= 24*time.Hour && d%(24*time.Hour) == 0 {
		return fmt.Sprintf("%dd", d/(24*time.Hour))
	}
	s := d.String()
	if strings.HasSuffix(s, "m0s") {
		s = strings.TrimSuffix(s, "0s")
	}
	if strings.HasSuffix(s, "h0m") {
		s = strings.TrimSuffix(s, "0m")
	}
	return s
}
