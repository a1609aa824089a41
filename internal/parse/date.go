package parse

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// Order is that of day and month in dates with slashes: DayFirst, MonthFirst, or 0 if it is not
// known.
type Order int

// DayFirst as in 20/11/2026, MonthFirst as in 11/20/2026.
const (
	DayFirst Order = iota + 1
	MonthFirst
)

// AmbiguousDate is a date that can mean two: 3/4/2026 is in April in London and in March in New
// York.
type AmbiguousDate struct {
	Text string
	a, b int
}

func (e *AmbiguousDate) Error() string {
	return fmt.Sprintf("%q can mean %d %s or %d %s; write it like 2026-11-20", e.Text, e.a, time.Month(e.b), e.b, time.Month(e.a))
}

// months are names of months as spreadsheets shorten them in English and German; the first three
// letters count.
var months = map[string]time.Month{
	"jan": 1, "feb": 2, "mar": 3, "mär": 3, "mrz": 3, "apr": 4, "may": 5, "mai": 5, "jun": 6, "jul": 7, "aug": 8, "sep": 9, "oct": 10, "okt": 10, "nov": 11, "dec": 12, "dez": 12,
}

// Date reads a day, a month or a year as people and spreadsheets write them, and returns it as
// 2026-11-20, 2026-11 or 2026.
func Date(text string, order Order) (string, error) {
	wrong := fmt.Errorf("%q is not a date; write it like 2026-11-20 or 2026-11", text)
	s := Fold(text)
	if day, clock, ok := strings.Cut(s, " "); ok && strings.Contains(clock, ":") { // a spreadsheet's midnight
		s = day
	}
	s = strings.NewReplacer("年", "-", "月", "-", "日", "").Replace(s)
	parts := strings.FieldsFunc(s, func(r rune) bool { return strings.ContainsRune("-/. ", r) })
	if len(parts) == 2 { // Nov-26, 11/2026
		if m, ok := monthNamed(parts[0]); ok {
			return written(year(parts[1]), int(m), 0, wrong)
		}
		if len(parts[1]) == 4 {
			parts[0], parts[1] = parts[1], parts[0]
		}
	}
	if len(parts) == 3 && len(parts[0]) < 4 { // day and month before the year
		if m, ok := monthNamed(parts[1]); ok {
			parts[1] = strconv.Itoa(int(m))
			order = DayFirst
		}
		a, _ := strconv.Atoi(parts[0])
		b, _ := strconv.Atoi(parts[1])
		switch {
		case a < 1 || b < 1:
			return "", wrong
		case strings.Contains(s, "."), a > 12:
			order = DayFirst
		case b > 12:
			order = MonthFirst
		}
		if order == 0 && a != b {
			return "", &AmbiguousDate{text, a, b}
		}
		if order == MonthFirst {
			a, b = b, a
		}
		return written(year(parts[2]), b, a, wrong)
	}
	numbers := [3]int{}
	if len(parts) == 0 || len(parts) > 3 || len(parts[0]) != 4 {
		return "", wrong
	}
	for i, p := range parts {
		n, err := strconv.Atoi(p)
		if err != nil || n < 1 {
			return "", wrong
		}
		numbers[i] = n
	}
	return written(numbers[0], numbers[1], numbers[2], wrong)
}

// OrderOf returns the order of day and month that a date shows, 0 if it shows none.
func OrderOf(text string) Order {
	parts := strings.Split(Fold(text), "/")
	if len(parts) != 3 {
		return 0
	}
	a, _ := strconv.Atoi(parts[0])
	b, _ := strconv.Atoi(parts[1])
	switch {
	case a > 12 && a <= 31 && b >= 1 && b <= 12:
		return DayFirst
	case b > 12 && b <= 31 && a >= 1 && a <= 12:
		return MonthFirst
	}
	return 0
}

func monthNamed(text string) (time.Month, bool) {
	letters := []rune(strings.ToLower(strings.TrimSuffix(text, ".")))
	if len(letters) < 3 {
		return 0, false
	}
	m, ok := months[string(letters[:3])]
	return m, ok
}

// year takes 26 for 2026, as spreadsheets shorten it.
func year(text string) int {
	n, err := strconv.Atoi(text)
	if err != nil {
		return 0
	}
	if len(text) == 2 {
		n += 2000
	}
	return n
}

func written(y, m, d int, wrong error) (string, error) {
	if y < 1970 || y > 2200 || m > 12 || d > 0 && m < 1 {
		return "", wrong
	}
	switch {
	case m == 0:
		return fmt.Sprintf("%04d", y), nil
	case d == 0:
		return fmt.Sprintf("%04d-%02d", y, m), nil
	}
	if t := time.Date(y, time.Month(m), d, 0, 0, 0, 0, time.UTC); t.Day() != d {
		return "", wrong
	}
	return fmt.Sprintf("%04d-%02d-%02d", y, m, d), nil
}
