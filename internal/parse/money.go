package parse

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"unicode"
)

var signs = []struct{ sign, code string }{{"US$", "USD"}, {"¥", "JPY"}, {"円", "JPY"}, {"$", "USD"}, {"€", "EUR"}, {"£", "GBP"}, {"₩", "KRW"}, {"₹", "INR"}}

// wholeOnly are currencies without a smaller coin: their amounts have no fraction.
var wholeOnly = []string{"JPY", "KRW", "VND", "CLP", "ISK"}

// Money reads 3000JPY, "20 eur", ¥3,000, €4,15 or 5.49; the currency is empty if the text has none.
// Usual is that of the surroundings, or empty.
func Money(text, usual string, mark Mark) (amount float64, currency string, err error) {
	rest := Fold(text)
	for _, s := range signs {
		after, before := strings.CutPrefix(rest, s.sign)
		if !before {
			after, before = strings.CutSuffix(rest, s.sign)
		}
		if before {
			rest, currency = strings.TrimSpace(after), s.code
			break
		}
	}
	if letters := strings.TrimFunc(rest, func(r rune) bool { return !unicode.IsLetter(r) }); currency == "" && len(letters) == 3 {
		if number := strings.TrimSpace(strings.Trim(rest, letters)); strings.IndexFunc(number, unicode.IsLetter) < 0 {
			rest, currency = number, strings.ToUpper(letters)
		}
	}
	amount, err = Number(rest, mark)
	var two *Ambiguous
	if errors.As(err, &two) {
		in := currency
		in = cmp.Or(in, strings.ToUpper(usual))
		// Nobody writes three decimals of a price behind a comma; a point is asked about.
		if two.Mark == Comma || slices.Contains(wholeOnly, in) {
			return two.Thousand, currency, nil
		}
	}
	return amount, currency, err
}
