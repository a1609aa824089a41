package advice_test

import (
	"strings"
	"testing"

	"github.com/honeyant/honeyant/capacity/advice"
)

func TestRowsThatAreNoMachines(t *testing.T) {
	const top = "name;monthly;disk_gb;rtt_ms\na;$5.00;20\n"
	for row, want := range map[string]string{
		"Total;$5.00;20": "totals", "TOTAL (1 machine):;$5.00": "totals", "Summe;;20": "totals", "合計;$5.00": "totals", "Grand total;$5.00": "totals",
		"Prices of November": "note", "* without tax": "note", "価格は税込です": "note",
		"b;$5.00;1.000": "1000 or 1.0", "b;1.100 JPY": "1100 or 1.1", "b;;;1,250": "1250 or 1.25",
		"total-1;$5.00": "", "summit": "", "old laptop;;20": "", "b;$1,200;1,000;1.125": "", "# Total;$5.00": "",
	} {
		_, err := advice.ReadMachines(strings.NewReader(top+row), builtin(t))
		if (err == nil) != (want == "") || err != nil && (!strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), "line 3")) {
			t.Errorf("%s: %v, want %q", row, err, want)
		}
	}
}
