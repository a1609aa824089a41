package main

import (
	"encoding/json"
	"errors"
	"io"
	"slices"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/provision/localcluster"
)

// order asks for one step on one machine, or for a delay between all.
type order struct {
	Verb, Machine string
	RoundTrip     time.Duration
}

// place tells a script where a machine is.
type place struct{ Name, Address, Namespace, Disk, Dir, Mount string }

// drive lets a script run a colony step by step, in lines of JSON. The first line of the input is a
// localcluster.Options, and its answer lists the machines. Each further line is an order, and its
// answer has the daemon's process ID or an error. The colony ends with the input.
func drive(s *localcluster.Script, input io.Reader, output io.Writer) {
	in, out := json.NewDecoder(input), json.NewEncoder(output)
	var o localcluster.Options
	if err := in.Decode(&o); err != nil {
		s.Fatalf("reading the options: %v", err)
	}
	d := &driver{Colony: localcluster.New(s, o)}
	var places []place
	for _, m := range d.Machines {
		places = append(places, place{m.Name, m.Address, m.Namespace(), m.Disk, m.Dir, m.Mount})
	}
	d.Must(out.Encode(map[string]any{"Dir": d.Dir, "Bridge": d.Bridge(), "Machines": places}))
	for {
		var next order
		err := in.Decode(&next)
		if errors.Is(err, io.EOF) {
			return
		}
		d.Must(err)
		var answer struct {
			Pid   int
			Error string
		}
		if err := s.Try(func() { answer.Pid = d.obey(next) }); err != nil {
			answer.Error = err.Error()
		}
		d.Must(out.Encode(answer))
	}
}

type driver struct {
	*localcluster.Colony
	invitation *api.Join // nil until the first machine has joined
}

// obey returns the process ID of the machine's latest daemon, or 0.
func (d *driver) obey(o order) int {
	if o.Verb == "delay" {
		d.Delay(o.RoundTrip)
		return 0
	}
	i := slices.IndexFunc(d.Machines, func(m *localcluster.Machine) bool { return m.Name == o.Machine })
	if i < 0 {
		d.T.Fatalf("there is no machine %q", o.Machine)
	}
	m := d.Machines[i]
	switch o.Verb {
	case "join":
		if d.invitation == nil {
			d.invitation = new(m.Init())
		} else {
			m.Join(*d.invitation)
		}
	case "restart":
		m.Stop()
		m.Start()
	case "kill":
		m.Kill()
	case "cut":
		m.Cut(true)
	default:
		d.T.Fatalf("unknown verb %q: use join, restart, kill, cut or delay", o.Verb)
	}
	if m.Daemon() == nil {
		return 0
	}
	return m.Daemon().Pid()
}
