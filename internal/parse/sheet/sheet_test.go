package sheet_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/parse/sheet"
)

var columns = sheet.Columns{Needed: []string{"name"}, Numbers: []string{"price", "disk_gb"}, Dates: []string{"since"}, Others: []string{"note"}}

// read prints what a table says, a line each row.
func read(text string) (string, error) {
	var all []string
	err := sheet.Read(strings.NewReader(text), columns, func(r *sheet.Row) error {
		price, _, err := r.Number("price")
		if err != nil {
			return err
		}
		since, err := r.Date("since")
		all = append(all, fmt.Sprint(r.Text("name"), " ", price, " ", since, " ", r.Text("note")))
		return err
	})
	return strings.Join(all, "\n"), err
}

func encoded(t *testing.T, to encoding.Encoding, text string) string {
	t.Helper()
	out, err := to.NewEncoder().String(text)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

func TestTablesAsPeopleSaveThem(t *testing.T) {
	const want = "kühl 12.5 2026-04-30 Übergabe\nwarm 1800 2026-04-02 "
	german := "name;price;since;note\r\nkühl;12,50;30.04.2026;Übergabe\r\nwarm;1.800;02.04.2026;\r\n"
	for name, text := range map[string]string{
		"plain":                     "name,price,since,note\nkühl,12.5,2026-04-30,Übergabe\nwarm,1800,2026-04-02,\n",
		"byte order mark, comments": "\ufeff# made by a program\n\"# and a spreadsheet, too\",,,\nname,price,since,note\nkühl,12.5,2026-04-30,Übergabe\nwarm,1800,2026-04-02,\n",
		"German Excel":              "\ufeff" + german,
		"US Excel":                  "name,price,since,note\r\nkühl,12.5,4/30/2026,Übergabe\r\nwarm,\"1,800\",4/2/2026,\r\n",
		"tabs in UTF-16":            encoded(t, unicode.UTF16(unicode.LittleEndian, unicode.UseBOM), strings.ReplaceAll(german, ";", "\t")),
		"old Mac":                   strings.ReplaceAll(german, "\r\n", "\r"),
		"title and empty rows":      "Our machines,,,\n,,,\nName,PRICE,Since,Note\nkühl,12.5,2026-04-30,Übergabe\n,,,\nwarm,1800,2026-04-02,\n,,,\n",
		"full width":                "ｎａｍｅ,price,since,note\nkühl,１２．５,2026-04-30,Übergabe\nwarm,1800,2026-04-02,\n",
		"short last row":            "name,price,since,note\nkühl,12.5,2026-04-30,Übergabe\nwarm,1800,2026-04-02\n",
	} {
		if got, err := read(text); err != nil || got != want {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
	if got, err := read("name,price,since,note\n札幌,900,2026-04-30,バックアップ用\n"); err != nil || got != "札幌 900 2026-04-30 バックアップ用" {
		t.Errorf("Japanese: %q, %v", got, err)
	}
}

func TestBadTables(t *testing.T) {
	for text, words := range map[string]string{
		"":                                    "no header",
		"name,disc_gb\n":                      "line 1: invalid: there is no column disc_gb; did you mean disk_gb?",
		"name,colour\n":                       "there is no column colour; there are name",
		"price\n":                             "lacks the column name",
		"name,price,price\n":                  "appears twice",
		"name;price\na;2.500\n":               "line 2: invalid: \"2.500\" can mean 2500 or 2.5",
		"name;price\na;4,15\nb;1,100\n":       "line 3: invalid: \"1,100\" can mean 1100 or 1.1;",
		"name,disk_gb,price\na,4.15,1.024\n":  "can mean 1024 or 1.0240;",
		"name,price\na,1,99\n":                "3 fields, the header has 2",
		"name,price\n\n# x\na,much\n":         "line 4: invalid: price must be a number",
		"name,since\na,3/4/2026\n":            "3 April or 4 March",
		"name\x00\x01\x02\x00,":               "not text",
		"name,price\nk\xfchl,1\n":             "line 2: it is not text in UTF-8",
		strings.Repeat("x", sheet.MaxBytes+1): "16 MiB at most",
	} {
		if got, err := read(text); err == nil || !strings.Contains(err.Error(), words) || !errors.Is(err, honeyant.Invalid) && !errors.Is(err, honeyant.TooLarge) {
			t.Errorf("%.40q: %q, %v, want %q", text, got, err, words)
		}
	}
}

func FuzzRead(f *testing.F) {
	f.Add("name;price\na;1,5\n")
	f.Add("\xff\xfen\x00a\x00m\x00e\x00")
	f.Fuzz(func(t *testing.T, text string) {
		if _, err := read(text); err != nil && !errors.Is(err, honeyant.Invalid) && !errors.Is(err, honeyant.TooLarge) {
			t.Error(err)
		}
	})
}
