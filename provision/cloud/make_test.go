package cloud_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/provision/cloud"
)

// slowProvider makes machines that run 18 s after the order and speak SSH 22 s later.
type slowProvider struct {
	cloud.Provider // what is not asked for here
	mu             sync.Mutex
	machines       map[string]cloud.VM
	create         func(name string) (made bool, err error)
	blind          bool // lists fail
	opened         []uint16
}

const (
	runsAfter = 18 * time.Second
	sshAfter  = 22 * time.Second
)

func (*slowProvider) Name() string { return "slow" }

func (p *slowProvider) Create(_ context.Context, o cloud.Order) (cloud.VM, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	m, made, err := cloud.VM{Name: o.Name, ID: o.Name, State: cloud.Starting, Created: time.Now()}, true, error(nil)
	if p.create != nil {
		made, err = p.create(o.Name)
	}
	if made {
		p.machines[o.Name] = m
	}
	return m, err
}

func (p *slowProvider) List(context.Context) (all []cloud.VM, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.blind {
		return nil, honeyant.E("list", honeyant.Unavailable, "", nil)
	}
	for _, m := range p.machines {
		all = append(all, m)
	}
	return all, nil
}

func (p *slowProvider) Look(_ context.Context, m cloud.VM) (cloud.VM, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now, ok := p.machines[m.ID]
	if age := time.Since(now.Created); !ok || age < 4*time.Second {
		return m, honeyant.E("look", honeyant.NotExist, m.Name, nil) // the API itself is a little late
	} else if age >= runsAfter {
		now.State, now.Public = cloud.Running, cloud.Addresses("192.0.2.7")
	}
	return now, nil
}

func (p *slowProvider) Open(_ context.Context, _ cloud.VM, port uint16) error {
	p.opened = append(p.opened, port)
	return nil
}

// dial reaches the machine's sshd; before it listens the port is closed, and for a moment it
// accepts and says nothing.
func dial(began time.Time) func(context.Context, string, string) (net.Conn, error) {
	return func(_ context.Context, _, address string) (net.Conn, error) {
		up := time.Since(began) - runsAfter - sshAfter
		if address != "192.0.2.7:22" || up < -10*time.Second {
			return nil, errors.New("connection refused")
		}
		here, there := net.Pipe()
		if up >= 0 {
			go func() { _, _ = io.WriteString(there, "SSH-2.0-OpenSSH_9.6p1 Ubuntu-3\r\n") }()
		}
		return here, nil
	}
}

func TestMakeWaitsForEachStep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		p := &slowProvider{machines: map[string]cloud.VM{}}
		var steps []cloud.Step
		k := cloud.Maker{Provider: p, Dial: dial(began), SSHPort: 22, OpenPorts: []uint16{7268, 443}, Step: func(_ cloud.Made, s cloud.Step) { steps = append(steps, s) },
			Joined: func(_ context.Context, m cloud.VM) (string, bool) { return "n4", time.Since(began) > time.Minute }}
		m := k.Make(t.Context(), []cloud.Order{{Name: "ant-1"}})[0]
		if m.Err != nil || m.Node != "n4" || !m.Costs || len(steps) != 4 || fmt.Sprint(p.opened) != "[7268 443]" {
			t.Fatalf("%+v, steps %v, opened %v", m, steps, p.opened)
		}
		for s, want := range map[cloud.Step]time.Duration{cloud.StepOrder: 0, cloud.StepRun: runsAfter, cloud.StepSSH: runsAfter + sshAfter, cloud.StepJoin: time.Minute} {
			if got := m.At[s]; got < want || got > want+6*time.Second {
				t.Errorf("%s after %v, want %v", s, got, want)
			}
		}
	})
}

// V1 and V2: whatever goes wrong, it is said whether there is a machine that costs money.
func TestMakeNeverHidesAMachine(t *testing.T) {
	lost := honeyant.E("make", honeyant.Unavailable, "", errors.New("connection reset"))
	for _, c := range []struct {
		name   string
		create func(string) (bool, error)
		blind  bool
		wait   time.Duration
		costs  bool
		says   string
	}{
		{"refused", func(string) (bool, error) {
			return false, honeyant.E("make", honeyant.Invalid, "", errors.New("no such plan"))
		}, false, time.Hour, false, "no such plan"},
		{"the answer is lost, and it was made", func(string) (bool, error) { return true, lost }, false, time.Hour, true, ""},
		{"the order is lost", func(string) (bool, error) { return false, lost }, false, time.Hour, false, "connection reset"},
		{"nobody can tell", func(string) (bool, error) { return false, lost }, true, time.Hour, true, "cannot tell"},
		{"it does not run in time", nil, false, 10 * time.Second, true, "too slow"},
		{"ssh does not answer in time", nil, false, 30 * time.Second, true, "ssh does not answer"},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithTimeoutCause(t.Context(), c.wait, errors.New("too slow"))
				defer cancel()
				k := cloud.Maker{Provider: &slowProvider{machines: map[string]cloud.VM{}, create: c.create, blind: c.blind}, Dial: dial(time.Now()), SSHPort: 22}
				m := k.Make(ctx, []cloud.Order{{Name: "ant-1"}})[0]
				if m.Costs != c.costs || (m.Err == nil) != (c.says == "") || m.Err != nil && !strings.Contains(m.Err.Error(), c.says) {
					t.Errorf("costs %v, error %v", m.Costs, m.Err)
				}
			})
		})
	}
}
