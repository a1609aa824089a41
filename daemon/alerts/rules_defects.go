package alerts

import "fmt"

// Defect is work of the leader that has met a bug or a damaged record.
type Defect struct {
	Work  string // such as "the job trash"
	Cause string
}

func (v *view) defects() {
	for _, d := range v.Defects {
		v.add(Finding{
			Key: "defect/" + d.Work, Level: Warning, Effect: Failing, Repeat: day,
			Title: fmt.Sprintf("The leader had an error in %s.", d.Work),
			Cause: fmt.Sprintf("The error is %q. Other work goes on.", d.Cause),
			Do:    "Run honeyant fsck. Report this as a bug, with the leader's log.",
		})
	}
}
