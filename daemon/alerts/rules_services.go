package alerts

import (
	"time"

	"github.com/honeyant/honeyant/internal/parse"
)

// ServiceProblem is something wrong with the command of `honeyant run`.
type ServiceProblem struct {
	Path      string
	Kind      string // killed, forked, exits, hangs
	Cause, Do string
	At        time.Time
}

func (v *view) services() {
	for _, p := range v.Services {
		path := parse.Clean(p.Path)
		f := Finding{Key: "service/" + path, Level: Warning, Effect: Failing, Repeat: day, Cause: parse.Clean(p.Cause), Do: p.Do,
			Title: "The service in " + path + " keeps exiting.", Over: "The service in " + path + " has not exited lately."}
		switch p.Kind {
		case "forked":
			f.Title = "The service in " + path + " was stopped, since its command forks."
		case "hangs":
			f.Key, f.Title, f.Over = "hangs/"+path, "The service in "+path+" does not answer.", "The service in "+path+" has not hung lately."
		case "unreached":
			f.Key, f.Hold = "unreached/"+path, hostingHold
			f.Title, f.Over = "The service in "+path+" cannot be reached from all machines.", "The service in "+path+" is no longer cut off."
		case "settings":
			f.Key, f.Effect, f.Hold, f.atOnce = "settings/"+path, None, hostingHold, true
			f.Title, f.Over = "The service in "+path+" would not start again.", ""
		case "killed": // each kill is told, and has no end to tell of
			f.Key, f.Effect, f.Stage, f.Over = "killed/"+path, None, int(p.At.Unix()/60), ""
			f.Title = "The service in " + path + " was killed."
		}
		v.add(f)
	}
}
