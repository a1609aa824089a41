package advice_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/capacity/advice"
)

func builtin(t *testing.T) *advice.Table {
	t.Helper()
	table, err := advice.Builtin()
	if err != nil {
		t.Fatal(err)
	}
	return table
}

func TestBuiltinTable(t *testing.T) {
	table := builtin(t)
	for _, name := range []string{"lightsail/nano", "hetzner/cx23", "seed2020/azure", "NANO", "ec2/s3-standard"} {
		if _, err := table.Find(name); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
	for _, o := range table.Offers {
		if _, err := table.Rates.Convert(o.Monthly, "JPY"); err != nil {
			t.Errorf("%s: %v", o.Name(), err)
		}
		if o.Kind == api.KindVM && (o.VCPU == 0 || o.MemoryGB == 0) {
			t.Errorf("%s: a VM without processors or memory", o.Name())
		}
	}
}

func TestBadTables(t *testing.T) {
	const head = "provider,plan,kind,monthly,currency,as_of,source\n"
	for name, c := range map[string]struct{ text, words string }{
		"negative price":  {head + "a,b,vm,-5,USD,2026-01-01,x\n", "line 2: invalid: a/b: monthly is negative: -5"},
		"no number":       {head + "a,b,vm,cheap,USD,2026-01-01,x\n", "must be a number"},
		"not a number":    {head + "a,b,vm,NaN,USD,2026-01-01,x\n", "must be a number"},
		"no price":        {head + "a,b,vm,,USD,2026-01-01,x\n", "must be a number"},
		"no date":         {head + "a,b,vm,5,USD,,x\n", "needs its date"},
		"no source":       {head + "a,b,vm,5,USD,2026-01-01,\n", "and its source"},
		"no currency":     {head + "a,b,vm,5,,2026-01-01,x\n", "no currency"},
		"unknown kind":    {head + "a,b,car,5,USD,2026-01-01,x\n", "kind must be"},
		"twice":           {head + "a,b,vm,5,USD,2026-01-01,x\na,b,vm,6,USD,2026-01-01,x\n", "line 3: invalid: a/b stands here twice"},
		"too few fields":  {head + "a,b,vm\n", "monthly must be a number"},
		"too many fields": {head + "a,b,vm,4,15,EUR,2026-01-01,x\n", "8 fields, the header has 7"},
		"lacks a column":  {"provider,kind\n", "lacks the column plan"},
		"no such column":  {"provider,plan,disk\n", "line 1: invalid: there is no column disk; did you mean disk_gb?"},
		"two meanings":    {"provider;plan;kind;monthly;currency;as_of;source\na;b;vm;3.000;EUR;2026-01-01;x\n", "can mean 3000 or 3.0"},
		"empty":           {"", "no header"},
		"comment counted": {head + "# hello\na,b,vm,-5,USD,2026-01-01,x\n", "line 3"},
	} {
		if _, err := advice.ReadOffers(strings.NewReader(c.text)); !errors.Is(err, honeyant.Invalid) || !strings.Contains(err.Error(), c.words) {
			t.Errorf("%s: %v", name, err)
		}
	}
	if _, err := advice.ReadRates(strings.NewReader("currency,usd,as_of,source\nJPY,0,2026,x\n")); !errors.Is(err, honeyant.Invalid) {
		t.Errorf("a rate of zero: %v", err)
	}
}

func TestOwnTableOverTheBuiltin(t *testing.T) {
	dir := t.TempDir()
	prices, rates := filepath.Join(dir, "p.csv"), filepath.Join(dir, "r.csv")
	write := func(name, text string) {
		t.Helper()
		if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	write(prices, "provider,plan,kind,disk_gb,monthly,currency,as_of,source\nlightsail,nano,vm,20,4,USD,2026-11-22,invoice\nmine,rack,vm,1000,30,CHF,2026-11-22,invoice\n")
	write(rates, "currency,usd,as_of,source\nCHF,1.2,2026-11-22,bank\n")
	table, err := advice.LoadTable(prices, rates, false)
	if err != nil {
		t.Fatal(err)
	}
	if o, err := table.Find("lightsail/nano"); err != nil || o.Monthly.Amount != 4 {
		t.Errorf("%+v, %v", o, err)
	}
	if o, err := table.Find("rack"); err != nil || o.Monthly.Currency != "CHF" {
		t.Errorf("%+v, %v", o, err)
	}
	if m, err := table.Rates.Convert(advice.Money{Amount: 10, Currency: "CHF"}, "USD"); err != nil || m.Amount != 12 {
		t.Errorf("%v, %v", m, err)
	}
	if _, err := advice.LoadTable(filepath.Join(dir, "none"), "", false); !errors.Is(err, honeyant.NotExist) {
		t.Errorf("a missing table: %v", err)
	}
	if _, err := advice.LoadTable(filepath.Join(dir, "none"), "", true); err != nil {
		t.Errorf("a table that may be missing: %v", err)
	}
	for _, name := range []string{"rocket", "", "basic"} {
		if _, err := table.Find(name); !errors.Is(err, honeyant.Invalid) {
			t.Errorf("%q: %v", name, err)
		}
	}
}

// What a person says of a known plan goes before the table; what he leaves out stays as it is
// there.
func TestOwnRowKeepsWhatItDoesNotSay(t *testing.T) {
	known, err := builtin(t).Find("hetzner/cx23")
	if err != nil {
		t.Fatal(err)
	}
	prices := filepath.Join(t.TempDir(), "own.csv")
	if err := os.WriteFile(prices, []byte("Provider;Plan;Monthly;As of;Source\r\nHETZNER;CX23;€3,85;1.12.2026;invoice\r\nHetzner;Shelf;€40;1.12.2026;invoice\r\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	if _, err := advice.LoadTable(prices, "", false); err == nil || !strings.Contains(err.Error(), "Hetzner/Shelf: kind must be") {
		t.Fatalf("a new plan without its kind: %v", err)
	}
	if err := os.WriteFile(prices, []byte("Provider;Plan;Monthly;As of;Source\r\nHETZNER;CX23;€3,85;1.12.2026;invoice\r\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	table, err := advice.LoadTable(prices, "", false)
	if err != nil {
		t.Fatal(err)
	}
	want := known
	want.Monthly, want.AsOf, want.Source = advice.Money{Amount: 3.85, Currency: "EUR"}, "2026-12-01", "invoice"
	if got, err := table.Find("hetzner/cx23"); err != nil || got != want {
		t.Errorf("%+v, %v, want %+v", got, err, want)
	}
	if table.Own != (advice.OwnRows{Rows: 1, Replaced: 1}) || len(table.Offers) != len(builtin(t).Offers) {
		t.Errorf("%+v, %d offers", table.Own, len(table.Offers))
	}
}

func TestMoney(t *testing.T) {
	for want, m := range map[string]advice.Money{"$5.00": {Amount: 5, Currency: "USD"}, "¥10,000": {Amount: 10000, Currency: "JPY"}, "€1,234,567.50": {Amount: 1234567.5, Currency: "EUR"}, "-$3.50": {Amount: -3.5, Currency: "USD"},
		"CHF 0.00": {Amount: 0, Currency: "CHF"}, "$0.0230": {Amount: 0.023, Currency: "USD"}, "¥0.670": {Amount: 0.67, Currency: "JPY"}} {
		if m.String() != want {
			t.Errorf("%v: %q, want %q", m.Amount, m.String(), want)
		}
	}
	table := builtin(t)
	month, err := table.Find("seed2020/lightsail")
	if err != nil {
		t.Fatal(err)
	}
	unit := advice.Unit{Month: month.Monthly, Rates: table.Rates}
	if m, err := unit.Of(advice.Money{Amount: 2500, Currency: "JPY"}); err != nil || m.String() != "5.00 VM-months" {
		t.Errorf("a taxi of ¥2,500: %v, %v", m, err)
	}
	if _, err := (advice.Unit{Currency: "XYZ", Rates: table.Rates}).Of(advice.Money{Amount: 1, Currency: "USD"}); !errors.Is(err, honeyant.Invalid) {
		t.Errorf("an unknown currency: %v", err)
	}
}

func FuzzReadOffers(f *testing.F) {
	prices, _ := advice.BuiltinText()
	f.Add(string(prices))
	f.Fuzz(func(t *testing.T, text string) {
		offers, err := advice.ReadOffers(strings.NewReader(text))
		for _, o := range offers {
			if err == nil && (o.Monthly.Amount < 0 || o.Source == "" || o.AsOf == "") {
				t.Errorf("accepted %+v", o)
			}
		}
	})
}

func TestRatesThatCannotBeMeant(t *testing.T) {
	for row, want := range map[string]string{"JPY,125": "write 0.008", "Euro,1.1": "three-letter"} {
		_, err := advice.ReadRates(strings.NewReader("currency,usd,as_of,source\n" + row + ",2026-12,bank\n"))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", row, err)
		}
	}
}
