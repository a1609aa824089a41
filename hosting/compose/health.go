// This file counts containers' crashes from the engine's events, since the engine restarts them
// silently and polling would miss most. An exit with code 0 is no crash, nor is anything from
// before this run.

package compose

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"time"
)

const (
	// manyCrashes within crashMemory are a fault. Fewer may come from a wait for a database.
	manyCrashes = 3
	crashMemory = 10 * time.Minute
	// shortestCalm is the least time that a container must run after a crash.
	shortestCalm = 10 * time.Second
)

// Health follows the containers of one run.
type Health struct {
	// IgnoresChecks leaves the results of health checks out.
	IgnoresChecks bool

	project Project
	began   time.Time
	read    time.Time          // the events up to here are known
	crashes map[string][]crash // the last few, by the container's ID
}

type crash struct {
	at   time.Time
	code string
}

// Condition is what a look at the containers has found.
type Condition struct {
	Faults  []Fault
	Warming bool // one has not yet shown whether it works
}

// Fault is a container that does not work.
type Fault struct {
	Service   string
	Text      string // a predicate, such as "keeps crashing"
	Unhealthy bool
}

// containerState is a part of the engine's answer to an inspection.
type containerState struct {
	Status     string
	ExitCode   int
	FinishedAt time.Time
	Health     struct{ Status string }
}

// Health begins to follow the containers that start after a time.
func (p Project) Health(began time.Time) *Health {
	return &Health{project: p, began: began, read: began, crashes: map[string][]crash{}}
}

// Look asks the engine.
func (h *Health) Look(ctx context.Context) (found Condition, _ error) {
	all, err := h.project.Containers(ctx)
	if err != nil {
		return found, err
	}
	if err := h.readCrashes(ctx, all); err != nil {
		return found, err
	}
	found.Warming = len(all) == 0
	for _, c := range all {
		details, err := inspect[struct{ State containerState }](ctx, c.target("json"))
		if err != nil {
			return found, err
		}
		if details != nil {
			h.judge(&found, c, details.State)
		}
	}
	slices.SortFunc(found.Faults, func(a, b Fault) int { return cmp.Compare(a.Service+a.Text, b.Service+b.Text) })
	found.Faults = slices.Compact(found.Faults) // replicas
	return found, nil
}

func (h *Health) readCrashes(ctx context.Context, all []Container) error {
	now := time.Now()
	if now.UnixNano() < h.read.UnixNano() { // the clock was set back
		h.read = now
	}
	err := eachExit(ctx, h.read, now, func(ended Container, exit crash) {
		if exit.code != "0" && slices.ContainsFunc(all, func(c Container) bool { return c.ID == ended.ID }) {
			h.note(ended.ID, exit)
		}
	})
	if err == nil {
		h.read = now
	}
	return err
}

// LastCrash tells people how the last container has ended since a time, which may have been removed
// by now. It returns "" if that was no crash, or is not known.
func (p Project) LastCrash(ctx context.Context, since time.Time) (text string) {
	if p.engineless() {
		return ""
	}
	err := eachExit(ctx, since, time.Now(), func(ended Container, exit crash) {
		switch {
		case !p.has(ended.Labels) || ended.Labels["com.docker.compose.oneoff"] == "True":
		case exit.code == "0":
			text = ""
		default:
			text = fmt.Sprintf("its container %s exited with code %s", ended.Service(), exit.code)
		}
	})
	if err != nil {
		return ""
	}
	return text
}

// eachExit visits those of all the engine's containers. It knows only their IDs and labels.
func eachExit(ctx context.Context, since, until time.Time, visit func(Container, crash)) error {
	ctx, cancel := context.WithTimeout(ctx, askDeadline)
	defer cancel()
	stamp := func(t time.Time) string { return fmt.Sprintf("%d.%09d", t.Unix(), t.Nanosecond()) }
	query := url.Values{"since": {stamp(since)}, "until": {stamp(until)}, "filters": {`{"type":["container"],"event":["die"]}`}}
	resp, err := request(ctx, http.MethodGet, "/events?"+query.Encode(), nil)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	for events := json.NewDecoder(resp.Body); ; {
		var e struct {
			TimeNano int64
			Actor    struct {
				ID         string
				Attributes map[string]string
			}
		}
		err := events.Decode(&e)
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
		visit(Container{ID: e.Actor.ID, Labels: e.Actor.Attributes}, crash{time.Unix(0, e.TimeNano), e.Actor.Attributes["exitCode"]})
	}
}

func (h *Health) note(id string, c crash) {
	stale := func(old crash) bool { return c.at.Sub(old.at) > crashMemory || old.at.Equal(c.at) }
	all := append(slices.DeleteFunc(h.crashes[id], stale), c)
	h.crashes[id] = all[max(0, len(all)-manyCrashes):]
}

func (h *Health) judge(found *Condition, c Container, state containerState) {
	crashes := h.crashes[c.ID]
	shaky := len(crashes) > 0 && (state.Status == "restarting" && state.ExitCode != 0 || !isCalm(crashes))
	fault := Fault{Service: c.Service()}
	if h.IgnoresChecks {
		state.Health.Status = ""
	}
	switch {
	case state.Status == "created":
		found.Warming = found.Warming || c.Created >= h.began.Unix()
	case state.Status == "exited" || state.Status == "dead":
		if state.ExitCode != 0 && state.FinishedAt.After(h.began) {
			fault.Text = fmt.Sprint("has ended with code ", state.ExitCode)
		}
	case shaky && len(crashes) >= manyCrashes:
		fault.Text = "keeps crashing, with code " + crashes[len(crashes)-1].code
	case state.Status == "running" && state.Health.Status == "unhealthy":
		fault.Text, fault.Unhealthy = "fails its health check", true
	case shaky, state.Health.Status == "starting":
		found.Warming = true
	}
	if fault.Text != "" {
		found.Faults = append(found.Faults, fault)
	}
}

// isCalm reports whether the next crash is overdue, at the pace of the last ones.
func isCalm(crashes []crash) bool {
	last := crashes[len(crashes)-1].at
	pause := last.Sub(crashes[max(0, len(crashes)-2)].at)
	return time.Since(last) > max(shortestCalm, 2*pause)
}
