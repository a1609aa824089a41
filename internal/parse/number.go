package parse

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
)

// Mark is the decimal mark of a text, a file or a country: Point, Comma, or 0 if it is not known.
type Mark rune

// Point as in 4.15, Comma as in 4,15.
const (
	Point Mark = '.'
	Comma Mark = ','
)

// Ambiguous is a number that can mean two: 3.000 is three in New York and three thousand in Berlin.
type Ambiguous struct {
	Text     string
	Thousand float64 // with the mark between thousands
	Fraction float64 // with the mark before a fraction
	Mark     Mark    // that stands in it
}

func (e *Ambiguous) Error() string {
	fraction := strconv.FormatFloat(e.Fraction, 'f', -1, 64)
	if !strings.Contains(fraction, ".") {
		fraction += ".0"
	} else if len(fraction)-strings.Index(fraction, ".") == 4 { // as doubtful as the text
		fraction += "0"
	}
	return fmt.Sprintf("%q can mean %.0f or %s; write one of these", e.Text, e.Thousand, fraction)
}

// Fold writes full-width letters and digits in the usual width, odd spaces as spaces, and takes
// those at the ends away.
func Fold(text string) string {
	return strings.TrimSpace(norm.NFKC.String(text))
}

var errNumber = errors.New("not a number")

// Number reads 4.15, 4,15, 1,234.50, 1.234,50, 1 234 or 1'234. Mark is the decimal mark of the
// surroundings, which decides what 3.000 means; if that is not known, it is an Ambiguous error.
func Number(text string, mark Mark) (float64, error) {
	s, err := joinGroups(Fold(text))
	if err != nil {
		return 0, err
	}
	plain := strings.TrimLeft(s, "+-−")
	if plain == "" || strings.Trim(plain, "0123456789.,eE+-") != "" || utf8.RuneCountInString(s) > utf8.RuneCountInString(plain)+1 {
		return 0, errNumber
	}
	negative := strings.HasPrefix(s, "-") || strings.HasPrefix(s, "−")
	if strings.ContainsAny(plain, "eE") { // as programs write it
		return parse(strings.ReplaceAll(s, "−", "-"), Point)
	}
	found := markOf(plain)
	if found == 0 { // no mark that stands before a fraction for certain
		if i := strings.IndexAny(plain, ".,"); i >= 0 && strings.LastIndexAny(plain, ".,") == i {
			here := Mark(plain[i])
			if mark == 0 {
				whole, _ := parse(plain, other(here))
				fraction, err := parse(plain, here)
				return 0, errors.Join(err, &Ambiguous{Text: text, Thousand: whole, Fraction: fraction, Mark: here})
			}
			found = mark
		} else { // 1,234,567: between thousands
			found = Point
			if i >= 0 {
				found = other(Mark(plain[i]))
			}
		}
	}
	v, err := parse(plain, found)
	if negative {
		v = -v
	}
	return v, err
}

// joinGroups takes the spaces and apostrophes between groups of three digits away.
func joinGroups(s string) (string, error) {
	groups := strings.FieldsFunc(s, func(r rune) bool { return unicode.IsSpace(r) || r == '\'' || r == '’' })
	for i, g := range groups {
		digits := strings.IndexFunc(g, func(r rune) bool { return r < '0' || r > '9' })
		if digits < 0 {
			digits = len(g)
		}
		if i > 0 && (digits != 3 || strings.ContainsAny(groups[i-1], ".,")) {
			return "", errNumber
		}
	}
	return strings.Join(groups, ""), nil
}

// MarkOf returns the decimal mark that an amount shows, 0 if it shows none.
func MarkOf(text string) Mark {
	s := strings.TrimFunc(Fold(text), func(r rune) bool { return r < '0' || r > '9' })
	if strings.Trim(s, "0123456789.,") != "" {
		return 0
	}
	m := markOf(s)
	if _, err := parse(s, m); m == 0 || err != nil {
		return 0
	}
	return m
}

// markOf tells by the last of several marks, or by how many digits follow the only one.
func markOf(s string) Mark {
	last := strings.LastIndexAny(s, ".,")
	if last < 0 {
		return 0
	}
	here := Mark(s[last])
	first := strings.IndexAny(s, ".,")
	switch {
	case strings.ContainsRune(s, rune(other(here))):
		return here
	case first != last:
		return 0
	}
	digits := len(s) - last - 1
	if digits == 3 && last >= 1 && last <= 3 && s[0] != '0' {
		return 0
	}
	return here
}

func other(m Mark) Mark {
	if m == Point {
		return Comma
	}
	return Point
}

// parse reads digits with that decimal mark; the other one must stand between groups of three.
func parse(s string, mark Mark) (float64, error) {
	whole, fraction, _ := strings.Cut(s, string(mark))
	groups := strings.Split(whole, string(other(mark)))
	for i, g := range groups {
		if len(groups) > 1 && (i == 0 && (g == "" || len(g) > 3) || i > 0 && len(g) != 3) {
			return 0, errNumber
		}
	}
	if strings.ContainsAny(fraction, ".,") {
		return 0, errNumber
	}
	v, err := strconv.ParseFloat(strings.TrimSuffix(strings.Join(groups, "")+"."+fraction, "."), 64)
	if err != nil || math.IsNaN(v) || math.IsInf(v, 0) {
		return 0, errNumber
	}
	return v, nil
}
