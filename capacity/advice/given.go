package advice

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/lazyregexp"
	"github.com/honeyant/honeyant/internal/parse/sheet"
)

// Given is the origin of figures that a person wrote down.
const Given Origin = "given"

var machineColumns = sheet.Columns{
	Needed:  []string{"name"},
	Numbers: []string{"monthly", "disk_gb", "net_mb_per_s", "disk_write_mb_per_s", "disk_read_mb_per_s"},
	Small:   []string{"fsync_ms", "rtt_ms", "cpu_speed", "processors", "memory_gb", "cpu_baseline_percent"},
	Others:  []string{"plan", "currency"},
}

var (
	totals   = lazyregexp.New(`(?i)^[^\pL\pN]*((grand|sub|monthly)[ -]?)?(totals?|totale|totaal|sum|summe|gesamt|gesamtsumme|insgesamt|zwischensumme|somme|suma|average|итого|всего|[合小総总]?[計计]|平均)($|[^\pL\pN._-])`)
	hostName = lazyregexp.New(`^\w([\w.@:-]*\w)?$`)
)

// ReadMachines reads machines with figures that a person knows: a header and rows. Only name must
// be there; what is missing comes from the plan, else it is assumed. Columns: name, plan, monthly,
// currency, disk_gb, net_mb_per_s (of data, both directions), disk_write_mb_per_s,
// disk_read_mb_per_s, fsync_ms, rtt_ms, cpu_speed (of one processor; 1 is cpu.score.1 = 1000),
// processors, memory_gb, cpu_baseline_percent. Errors: Invalid, naming the line.
func ReadMachines(in io.Reader, t *Table) ([]Machine, error) {
	var all []Machine
	figures := false // in a row above
	err := sheet.Read(in, machineColumns, func(row *sheet.Row) error {
		name := row.Text("name")
		switch {
		case totals.MatchString(name) && row.Text("plan") == "":
			return fmt.Errorf("%q looks like a row of totals, not a machine; delete the row, or begin it with #", name)
		case figures && row.Filled() == 1 && name != "" && !hostName.MatchString(name):
			return fmt.Errorf("%q looks like a note, not a machine; begin it with #, or give it a plan or a figure", name)
		}
		figures = figures || row.Filled() > 1
		if name == "" || slices.ContainsFunc(all, func(m Machine) bool { return m.Name == name }) {
			return fmt.Errorf("each machine needs a name of its own, not %q", name)
		}
		m := assumedMachine(name)
		if plan := row.Text("plan"); plan != "" {
			o, err := t.Find(plan)
			if err != nil {
				return err
			}
			m = FromOffer(name, o)
		}
		for _, f := range []struct {
			column string
			to     *Figure
			zero   bool // may be zero
			scale  float64
		}{
			{"disk_gb", &m.DiskGB, true, 1}, {"net_mb_per_s", &m.Net, false, 1}, {"disk_write_mb_per_s", &m.DiskWrite, false, 1}, {"disk_read_mb_per_s", &m.DiskRead, false, 1},
			{"fsync_ms", &m.Fsync, true, 1}, {"rtt_ms", &m.RTT, true, 1}, {"cpu_speed", &m.Speed, false, 1}, {"processors", &m.Cores, false, 1}, {"memory_gb", &m.MemoryGB, false, 1},
			{"cpu_baseline_percent", &m.Baseline, false, 0.01},
		} {
			v, given, err := positive(row, f.column, f.zero)
			if err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
			if given {
				*f.to = Figure{v * f.scale, Given, ""}
			}
		}
		usual := strings.ToUpper(row.Text("currency"))
		v, currency, given, err := row.Money("monthly", usual)
		if err == nil && v < 0 {
			err = fmt.Errorf("monthly is negative: %s", row.Text("monthly"))
		}
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		if given {
			currency = cmp.Or(currency, usual)
			if currency == "" {
				return fmt.Errorf("%s: the price has no currency", name)
			}
			m.Monthly = &Money{Amount: v, Currency: currency}
			if _, err := t.Rates.Convert(*m.Monthly, "USD"); err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
		}
		if len(all) == maxFleet {
			return fmt.Errorf("a plan takes at most %d machines", maxFleet)
		}
		all = append(all, m)
		return nil
	})
	if err == nil && len(all) == 0 {
		err = honeyant.E("advice.ReadMachines", honeyant.Invalid, "", errors.New("there is no machine below the header"))
	}
	return all, err
}

func positive(row *sheet.Row, column string, zero bool) (v float64, given bool, err error) {
	v, given, err = row.Number(column)
	if err == nil && given && (v < 0 || v == 0 && !zero) {
		err = fmt.Errorf("%s cannot be %q", column, row.Text(column))
	}
	return v, given, err
}
