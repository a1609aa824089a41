package alerts

import (
	"fmt"
	"strings"
)

// limits is about fixed limits that are near.
func (v *view) limits() {
	for _, u := range v.Limits {
		if !u.Near() {
			continue
		}
		f := Finding{Key: "limit/" + u.Key, Level: Warning, Stage: 1, Over: fmt.Sprintf("The colony has room for more %s again.", u.What),
			Title: fmt.Sprintf("The colony has %d of at most %d %s.", u.Used, u.Max, u.What), Cause: "More than that are refused.",
			Do: strings.ToUpper(u.Do[:1]) + u.Do[1:] + "."}
		if u.Used >= u.Max {
			f.Stage = 2
		}
		v.add(f)
	}
}
