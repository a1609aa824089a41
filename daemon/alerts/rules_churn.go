// A bill for replaced data surprises: the files are small, and a lock forbids deleting the cause.
// So the budget alert names the directory and the setting.

package alerts

import (
	"fmt"

	"github.com/honeyant/honeyant/capacity/advice"
	"github.com/honeyant/honeyant/internal/human"
)

// explainChurn adds to a finding the dearest bucket whose replaced data was traced. One that costs
// less than a tenth of the month is not worth a weaker copy.
func (v *view) explainChurn(f *Finding, month advice.Money) {
	var worst *Bucket
	most := month.Amount / 10
	for i := range v.Buckets {
		b := &v.Buckets[i]
		if b.Lasting == nil || b.Holdings.Churn.Path == "" {
			continue
		}
		if cost, err := v.Rates.Convert(b.Lasting.Total, month.Currency); err == nil && cost.Amount > most {
			worst, most = b, cost.Amount
		}
	}
	if worst == nil {
		return
	}
	h := &worst.Holdings
	f.Cause += fmt.Sprintf(" In bucket %s, %s a day are replaced, most of them in %s.", worst.Name, human.Billed(h.ReplacedPerDay), h.Churn.Path)
	if h.BilledDays > 0 {
		f.Cause += fmt.Sprintf(" Each version is billed for %.0f days, which makes %s.", h.BilledDays, human.Billed(h.ExpectedBytes))
	}
	f.Do = fmt.Sprintf("For %s: %s. %s", h.Churn.Path, h.Churn.Remedy(worst.Name), f.Do)
}
