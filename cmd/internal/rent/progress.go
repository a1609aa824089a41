package rent

import (
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"github.com/honeyant/honeyant/provision/cloud"
)

// createProgress shows people how far new machines are, in words: a line that changes on a
// terminal, else a line for each step.
type createProgress struct {
	out      io.Writer
	live     bool
	names    []string
	times    *cloud.Times
	provider string
	join     bool
	began    time.Time

	mu   sync.Mutex            // guards what follows, and out
	last map[string]cloud.Step // by name
}

const (
	clearLine = "\r\033[K"
	// aMinute is what people report of small machines; it serves until there are times of one's
	// own.
	aMinute = time.Minute
)

// start shows the first line, and keeps it up to date until stop is called.
func (p *createProgress) start() (stop func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.live {
		fmt.Fprintln(p.out, p.line(0))
		return func() {}
	}
	end, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		tick := time.NewTicker(time.Second)
		defer tick.Stop()
		for {
			p.mu.Lock()
			fmt.Fprint(p.out, clearLine, p.line(time.Since(p.began)))
			p.mu.Unlock()
			select {
			case <-end:
				fmt.Fprint(p.out, clearLine)
				return
			case <-tick.C:
			}
		}
	}()
	return func() { close(end); <-ended }
}

// step notes a step of a machine.
func (p *createProgress) step(m cloud.Made, s cloud.Step) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.last[m.VM.Name] = s
	if !p.live && s != cloud.StepOrder {
		fmt.Fprintf(p.out, "%s: %s after %.0f s\n", m.VM.Name, map[cloud.Step]string{cloud.StepRun: "runs", cloud.StepSSH: "ssh answers", cloud.StepJoin: "in the colony"}[s], m.At[s].Seconds())
	}
}

// line returns how far all are: "ant-1: starting, 12 s so far, usually 40 s".
func (p *createProgress) line(so time.Duration) string {
	states := map[string][]string{}
	for _, name := range p.names {
		state := "starting"
		switch p.last[name] {
		case cloud.StepSSH:
			state = "ready"
			if p.join {
				state = "joining the colony"
			}
		case cloud.StepJoin:
			state = "ready"
		}
		states[state] = append(states[state], name)
	}
	var parts []string
	for _, state := range []string{"ready", "joining the colony", "starting"} {
		if names := states[state]; len(names) > 0 {
			parts = append(parts, strings.Join(names, ", ")+": "+state)
		}
	}
	goal := cloud.StepSSH
	if p.join {
		goal = cloud.StepJoin
	}
	usually, ok := p.times.Usual(p.provider, goal)
	if !ok {
		usually = aMinute
	}
	return fmt.Sprintf("%s, %.0f s so far, usually %.0f s", strings.Join(parts, "; "), so.Seconds(), usually.Seconds())
}
