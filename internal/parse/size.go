package parse

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
)

// fewBytes is the size below which a number without a unit has probably lost it.
const fewBytes = 1 << 20

// Size is an amount of data as somebody wrote it.
type Size struct {
	Bytes int64
	// Doubt names a probable slip and says what to write instead. Most sizes have none.
	Doubt string
	// Absurd is set with Doubt if nobody can have meant Bytes, as with half a byte.
	Absurd bool
}

// ReadSize reads 20GiB, 20Gi and 20G in powers of 1024, 500MB in powers of 1000, and plain bytes.
func ReadSize(text string) (Size, error) {
	text = Fold(text)
	number := strings.TrimSpace(strings.TrimRight(strings.ToLower(text), "abcdefghijklmnopqrstuvwxyz"))
	unit := strings.TrimSpace(strings.TrimPrefix(strings.ToLower(text), number))
	scale := unitBytes(unit)
	value, err := Number(number, Point)
	if err != nil || scale == 0 || value < 0 || strings.Contains(number, "e") {
		return Size{}, errors.New(`use a size such as "20GiB", "500MB" or a number of bytes`)
	}
	var s Size
	bytes := value * float64(scale)
	if n, err := strconv.ParseInt(number, 10, 64); err == nil && n <= math.MaxInt64/scale {
		s.Bytes = n * scale // a float64 lacks the last digits
	} else if bytes < math.MaxInt64 {
		s.Bytes = int64(bytes)
	} else {
		return s, errors.New("the size is too large")
	}
	s.Absurd = value > 0 && s.Bytes == 0 || scale == 1 && value != math.Trunc(value)
	var two *Ambiguous
	switch _, err := Number(number, 0); {
	case s.Absurd && unit == "":
		s.Doubt = fmt.Sprintf("%q has no unit, and bytes have no fractions; add one, as in %[1]sGiB", text)
	case s.Absurd:
		s.Doubt = fmt.Sprintf("%q is no whole number of bytes; use a larger unit", text)
	case unit == "" && 0 < s.Bytes && s.Bytes < fewBytes:
		s.Doubt = fmt.Sprintf("%q has no unit, so it means %d bytes; write %[2]dGiB or %[2]dMiB, or %[2]dB if that is right", text, s.Bytes)
	case errors.As(err, &two):
		read, other := plainly(two.Thousand), plainly(two.Fraction)
		if two.Mark == Point {
			read, other = other, read
		}
		s.Doubt = fmt.Sprintf("%q is read as %s%s, not as %s%[3]s; write one of these", text, read, text[len(text)-len(unit):], other)
	}
	return s, nil
}

// unitBytes returns 0 for an unknown unit.
func unitBytes(unit string) int64 {
	if unit == "" || unit == "b" || unit == "byte" || unit == "bytes" {
		return 1
	}
	step := map[string]int64{"": 1024, "i": 1024, "ib": 1024, "b": 1000}[unit[1:]]
	bytes := step
	for _, prefix := range []byte("kmgtp") {
		if unit[0] == prefix {
			return bytes
		}
		bytes *= step
	}
	return 0
}

// plainly writes a number so that it has one meaning: never with three digits after the point.
func plainly(v float64) string {
	text := strconv.FormatFloat(v, 'f', -1, 64)
	if _, fraction, _ := strings.Cut(text, "."); len(fraction) == 3 {
		text += "0"
	}
	return text
}
