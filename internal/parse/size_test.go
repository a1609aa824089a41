package parse_test

import (
	"strings"
	"testing"

	"github.com/honeyant/honeyant/internal/parse"
)

func TestSizesWithoutDoubt(t *testing.T) {
	for text, want := range map[string]int64{
		"10Gi": 10 << 30, "500Mi": 500 << 20, "2 ti": 2 << 40, "64Ki": 64 << 10, "1Pi": 1 << 50, "1PB": 1e15, "1,5G": 3 << 29, "0.125G": 1 << 27,
		"0": 0, "10B": 10, "10 bytes": 10, "1048576": 1 << 20, "5,000,000": 5e6, "1 500 GB": 15e11, "１０Ｇｉ": 10 << 30, "9223372036854775807": 1<<63 - 1,
	} {
		if got, err := parse.ReadSize(text); err != nil || got != (parse.Size{Bytes: want}) {
			t.Errorf("%q: %+v, %v; want %d", text, got, err, want)
		}
	}
	for _, text := range []string{"", "Gi", "10i", "10iB", "10GiBs", "10Gbit", "-1Gi", "1e3G", "8192Pi", "10 G i", "10ä"} {
		if got, err := parse.ReadSize(text); err == nil {
			t.Errorf("%q: %+v", text, got)
		}
	}
}

func TestSizesThatAreProbablySlips(t *testing.T) {
	for text, want := range map[string]parse.Size{
		"10":       {Bytes: 10, Doubt: "it means 10 bytes; write 10GiB or 10MiB, or 10B"},
		"1,500":    {Bytes: 1500, Doubt: "it means 1500 bytes"},
		"0.5":      {Doubt: "add one, as in 0.5GiB", Absurd: true},
		"1,5":      {Bytes: 1, Doubt: "has no unit", Absurd: true},
		"0.0001K":  {Doubt: "no whole number of bytes", Absurd: true},
		"1,500G":   {Bytes: 1500 << 30, Doubt: "read as 1500G, not as 1.5G"},
		"1.125 GB": {Bytes: 1125e6, Doubt: "read as 1.1250GB, not as 1125GB"},
	} {
		if got, err := parse.ReadSize(text); err != nil || got.Bytes != want.Bytes || got.Absurd != want.Absurd || !strings.Contains(got.Doubt, want.Doubt) {
			t.Errorf("%q: %+v, %v; want %+v", text, got, err, want)
		}
	}
}
