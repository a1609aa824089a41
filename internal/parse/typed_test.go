package parse_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/internal/parse"
)

func TestNumber(t *testing.T) {
	for _, c := range []struct {
		text string
		mark parse.Mark
		want float64
	}{
		{"7.25", 0, 7.25}, {"7,25", 0, 7.25}, {"2,718.28", 0, 2718.28}, {"2.718,28", 0, 2718.28}, {"2 718", 0, 2718}, {"2\u00a0718,5", 0, 2718.5}, {"2'718.50", 0, 2718.5},
		{"5,000,000", 0, 5e6}, {"5.000.000", 0, 5e6}, {"0.125", 0, 0.125}, {"0,125", 0, 0.125}, {"1024", 0, 1024}, {"７．２５", 0, 7.25}, {"-3.5", 0, -3.5}, {"1.5e3", 0, 1500},
		{"8.192", parse.Point, 8.192}, {"8.192", parse.Comma, 8192}, {"8,192", parse.Point, 8192}, {"8,192", parse.Comma, 8.192}, {" .5", 0, 0.5},
	} {
		if got, err := parse.Number(c.text, c.mark); err != nil || got != c.want {
			t.Errorf("%q with mark %q: %v, %v, want %v", c.text, c.mark, got, err, c.want)
		}
	}
	for _, text := range []string{"", "NaN", "Inf", "cheap", "1,23,4", "1.2.3", "0x10", "--1", "12,3456,789", "1e999"} {
		if got, err := parse.Number(text, 0); err == nil {
			t.Errorf("%q: %v", text, got)
		}
	}
	var two *parse.Ambiguous
	if _, err := parse.Number("3.000", 0); !errors.As(err, &two) || two.Thousand != 3000 || two.Fraction != 3 || !strings.Contains(err.Error(), "3000 or 3.0") {
		t.Errorf("3.000: %v", err)
	}
}

func TestMoney(t *testing.T) {
	for _, c := range []struct {
		text, usual string
		amount      float64
		currency    string
	}{
		{"2500JPY", "", 2500, "JPY"}, {"12 eur", "", 12, "EUR"}, {"¥2,500", "", 2500, "JPY"}, {"2.500円", "", 2500, "JPY"}, {"€6,49", "", 6.49, "EUR"}, {"6.49€", "", 6.49, "EUR"},
		{"US$7", "", 7, "USD"}, {"$1,200", "", 1200, "USD"}, {"6,49", "EUR", 6.49, ""}, {"2,500", "JPY", 2500, ""}, {"CHF 3.50", "", 3.5, "CHF"},
	} {
		if amount, currency, err := parse.Money(c.text, c.usual, 0); err != nil || amount != c.amount || currency != c.currency {
			t.Errorf("%q: %v %q, %v", c.text, amount, currency, err)
		}
	}
	if _, _, err := parse.Money("4.000EUR", "", 0); !errors.As(err, new(*parse.Ambiguous)) {
		t.Errorf("4.000EUR: %v", err)
	}
}

func TestDate(t *testing.T) {
	for _, c := range []struct {
		text  string
		order parse.Order
		want  string
	}{
		{"2026-03-09", 0, "2026-03-09"}, {"2026-03", 0, "2026-03"}, {"2026", 0, "2026"}, {"2026/3/9", 0, "2026-03-09"}, {"9.3.2026", 0, "2026-03-09"}, {"3/19/2026", 0, "2026-03-19"},
		{"19/3/2026", 0, "2026-03-19"}, {"3/9/2026", parse.MonthFirst, "2026-03-09"}, {"3/9/2026", parse.DayFirst, "2026-09-03"}, {"Mar-26", 0, "2026-03"}, {"Mrz 26", 0, "2026-03"},
		{"9. März 2026", 0, "2026-03-09"}, {"2026年3月9日", 0, "2026-03-09"}, {"2026-03-09 00:00:00", 0, "2026-03-09"}, {"03/2026", 0, "2026-03"}, {"5/5/2026", 0, "2026-05-05"},
	} {
		if got, err := parse.Date(c.text, c.order); err != nil || got != c.want {
			t.Errorf("%q: %q, %v, want %q", c.text, got, err, c.want)
		}
	}
	for text, words := range map[string]string{"3/9/2026": "3 September or 9 March", "2026-02-30": "not a date", "soon": "not a date", "2 days ago": "not a date", "0/0/2026": "not a date", "": "not a date", "2026-13": "not a date", "12": "not a date"} {
		if got, err := parse.Date(text, 0); err == nil || !strings.Contains(err.Error(), words) {
			t.Errorf("%q: %q, %v", text, got, err)
		}
	}
}

func TestNearest(t *testing.T) {
	known := []string{"disk_gb", "memory_gb", "monthly"}
	for word, want := range map[string]string{"disk": "disk_gb", "memroy_gb": "memory_gb", "montly": "monthly", "colour": ""} {
		if got := parse.Nearest(word, known); got != want {
			t.Errorf("%s: %q, want %q", word, got, want)
		}
	}
}

func FuzzTyped(f *testing.F) {
	for _, s := range []string{"1.234,5", "¥1,000", "3/4/2026", "Nov-26", "１２"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		parse.Number(s, 0)
		parse.Money(s, "", parse.Comma)
		if d, err := parse.Date(s, parse.DayFirst); err == nil {
			if again, err := parse.Date(d, 0); err != nil || again != d {
				t.Errorf("%q: %q, read again %q, %v", s, d, again, err)
			}
		}
	})
}

func TestDuration(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"90s": 90 * time.Second, "1h30m": 90 * time.Minute, "1,5h": 90 * time.Minute, "2 days": 48 * time.Hour, "3w": 21 * 24 * time.Hour, "１０ｍ": 10 * time.Minute, "0": 0, "250ms": 250 * time.Millisecond,
	} {
		if got, err := parse.Duration(text); err != nil || got != want {
			t.Errorf("%q: %v, %v, want %v", text, got, err, want)
		}
	}
	for _, text := range []string{"", "5", "d", "-1s", "3 fortnights", "1e300h", "1h 5"} {
		if got, err := parse.Duration(text); err == nil {
			t.Errorf("%q: %v", text, got)
		}
	}
}

func TestMinutesOrMonths(t *testing.T) {
	const day = 24 * time.Hour
	for text, want := range map[string]time.Duration{
		"1 month": 30 * day, "3 Months": 90 * day, "1y": 365 * day, "1y6mo": 545 * day, "2 hrs": 2 * time.Hour,
		"3m": 3 * time.Minute, "3 MIN": 3 * time.Minute, "1H30M": 90 * time.Minute, "1M30S": 90 * time.Second, "5MS": 5 * time.Millisecond,
	} {
		if got, err := parse.Duration(text); err != nil || got != want || parse.CheckMonths(text) != nil {
			t.Errorf("%q: %v, %v, %v", text, got, err, parse.CheckMonths(text))
		}
	}
	for _, text := range []string{"3M", "3 M", "３Ｍ", "1y3M", "3M 2 days"} {
		if doubt := parse.DurationDoubt(text); !strings.Contains(doubt, "3min or 3mo") {
			t.Errorf("%q: %q", text, doubt)
		}
	}
}
