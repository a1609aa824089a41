package alerts

import (
	"fmt"
	"strings"

	"github.com/honeyant/honeyant/internal/limit"
)

// limits is about fixed limits that are near.
func (v *view) limits() {
	for _, u := range v.Limits {
		past := "More than that are refused."
		if u.Limit == limit.Trash {
			past = "Past that, the oldest are purged."
		}
		v.near("limit/"+u.Key, "The colony", u, past)
	}
	for i := range v.Machines {
		m := &v.Machines[i]
		files, chunks := "limit/files/"+m.ID.String(), "limit/chunks/"+m.ID.String()
		if m.Facts == nil {
			v.add(Finding{Key: files, Keep: true})
			v.add(Finding{Key: chunks, Keep: true})
			continue
		}
		v.near(files, m.Name, limit.Use{Limit: limit.OpenFiles, Used: m.Facts.OpenFiles}, "Past that, its mounts end when its daemon restarts.")
		v.near(chunks, m.Name, limit.Use{Limit: limit.Chunks, Used: m.Facts.Chunks}, "Past that, a hard disk cannot list them in time to find missing copies.")
	}
}

func (v *view) near(key, who string, u limit.Use, past string) {
	if !u.Near() {
		return
	}
	f := Finding{Key: key, Level: Warning, Stage: 1, Over: fmt.Sprintf("%s has room for more %s again.", who, u.What),
		Title: fmt.Sprintf("%s has %d of at most %d %s.", who, u.Used, u.Max, u.What), Cause: past,
		Do: strings.ToUpper(u.Do[:1]) + u.Do[1:] + "."}
	if u.Used >= u.Max {
		f.Stage = 2
	}
	v.add(f)
}
