// This file sends a command to a service's machine. It resends only after a refusal, so the command
// never runs twice, and reads no input before the command has started.

package remote

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"slices"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/host/socket"
	"github.com/honeyant/honeyant/internal/wait"
)

const (
	routePrefix = "/remote/"
	// ownerDeadline is how long a command waits for a machine to run its service.
	ownerDeadline = 30 * time.Second
	// retryPace is the time between attempts to reach a machine.
	retryPace = time.Second
)

// Client reaches the Servers of all members.
type Client struct {
	Colony registry.Client // its Call reaches all commands of the leader
	// Dial is Server.Dial.
	Dial func(context.Context, honeyant.NodeID) (io.ReadWriteCloser, error)
}

// NewClient goes through the daemon of a node's directory.
func NewClient(nodeDir string) *Client {
	daemon := socket.New(filepath.Join(nodeDir, api.SocketName), socket.Options{})
	dial := func(ctx context.Context, node honeyant.NodeID) (io.ReadWriteCloser, error) {
		resp, err := daemon.Do(ctx, http.MethodPost, fmt.Sprint(routePrefix, uint32(node)), nil)
		if err != nil {
			return nil, daemon.Unanswered(ctx, err)
		}
		if conn, switched := resp.Body.(io.ReadWriteCloser); switched {
			return conn, nil
		}
		defer resp.Body.Close()
		if resp.StatusCode == http.StatusNotFound {
			return nil, failure(honeyant.Unsupported, "this daemon does not know the command; is it older than your honeyant?")
		}
		why, _ := io.ReadAll(io.LimitReader(resp.Body, frameBytes)) // a part says enough
		return nil, failure(honeyant.Unavailable, "it does not answer: %s", bytes.TrimSpace(why))
	}
	return &Client{Colony: registry.Client{Call: api.NewClient(nodeDir).Call}, Dial: dial}
}

// Streams are those of a command. Each may be nil.
type Streams struct {
	In          io.Reader // a read may still be under way when Run returns
	Out, Errors io.Writer
	Resized     <-chan Window
	Started     func(machine string) // is called before the others are used
}

// machine is a member that allows something.
type machine struct {
	id   honeyant.NodeID
	name string
	up   bool
	spec.AllowedRoles
}

func (m machine) blame(err error) error {
	if err == nil {
		return nil
	}
	return &told{honeyant.KindOf(err), m.name + ": " + honeyant.Plain(err)}
}

// told is an error of one machine. An api.Remote would pass for one of the whole colony.
type told struct {
	kind honeyant.Kind
	text string
}

func (t *told) Error() string { return t.text }
func (t *told) Unwrap() error { return t.kind }

func (c *Client) machines(ctx context.Context) (all []machine, _ error) {
	var listed []spec.Machine
	err := spec.HostingMachinesMethod.Query(ctx, c.Colony.Call, &listed)
	for _, m := range listed {
		id, _ := honeyant.ParseNodeID(m.ID) // the leader has written it
		all = append(all, machine{id, m.Name, m.Up && m.Heard, m.Report.Allowed})
	}
	return all, err
}

// Run runs a command on the machine that runs its service. If an application runs anywhere, any
// machine that allows services will do, and this one is preferred. It returns the exit code as a
// shell reports it. The command is killed when ctx ends.
func (c *Client) Run(ctx context.Context, command Command, s Streams) (code int, _ error) {
	for began := time.Now(); ; {
		l, m, err := c.start(ctx, command)
		if err == nil {
			defer l.close()
			code, err = s.carry(l, m.name)
			return code, cmp.Or(ctx.Err(), m.blame(err))
		}
		if !errors.Is(err, honeyant.Conflict) || time.Since(began) > ownerDeadline {
			return 0, cmp.Or(ctx.Err(), err)
		}
		if err := wait.For(ctx, retryPace); err != nil {
			return 0, err
		}
	}
}

// start returns Conflict if it is worth trying again.
func (c *Client) start(ctx context.Context, command Command) (*link, machine, error) {
	all, err := c.places(ctx, command)
	for _, m := range all {
		l, failed := c.open(ctx, m.id, request{Run: &command})
		if _, refused := errors.AsType[*told](failed); !refused {
			return l, m, m.blame(failed)
		}
		if err == nil || !errors.Is(failed, honeyant.NotExist) { // another's reason says more than a lack
			err = m.blame(failed)
		}
	}
	return nil, machine{}, err
}

// places returns the machines that may run a command, the best first.
func (c *Client) places(ctx context.Context, command Command) ([]machine, error) {
	if command.Recipe != "" {
		return c.named(ctx, command.Machine)
	}
	t := command.Target
	d, err := t.define(ctx, c.Colony)
	if err != nil {
		return nil, err
	}
	all, err := c.machines(ctx)
	if err != nil {
		return nil, err
	}
	if !d.placed {
		all = slices.DeleteFunc(all, func(m machine) bool { return !m.up || !m.Services })
		return slices.Insert(all, 0, machine{name: "this machine"}), nil
	}
	owner, err := PlaceOf(ctx, c.Colony, &d.Service)
	if err != nil {
		return nil, err
	}
	all = slices.DeleteFunc(all, func(m machine) bool { return !m.up || m.id != owner })
	if len(all) == 0 {
		return nil, failure(honeyant.Conflict, "%s runs on no machine now; see: honeyant service ls", t)
	}
	return all, nil
}

// open returns once a machine has accepted a request.
func (c *Client) open(ctx context.Context, node honeyant.NodeID, r request) (*link, error) {
	conn, err := c.Dial(ctx, node)
	if err != nil {
		return nil, err
	}
	l := newLink(ctx, conn)
	var f frame
	err = l.sendJSON(frameRequest, r)
	if err == nil {
		f, err = l.receive()
	}
	if err == nil && f.kind == frameAccepted {
		return l, nil
	}
	l.close()
	if err == nil {
		_, err = outcomeOf(f)
	}
	return nil, cmp.Or(err, errFrame)
}

func outcomeOf(f frame) (code int, _ error) {
	var o outcome
	if f.kind != frameOutcome || json.Unmarshal(f.body, &o) != nil {
		return 0, errFrame
	}
	if o.Error != "" {
		return 0, &told{o.Kind, o.Error}
	}
	return o.Code, nil
}

func (s Streams) carry(l *link, machine string) (code int, _ error) {
	if s.Started != nil {
		s.Started(machine)
	}
	go s.sendInput(l)
	go s.sendSizes(l)
	return l.copyOutput(s.Out, s.Errors)
}

// copyOutput returns the outcome. It drops the output for a writer that is nil.
func (l *link) copyOutput(out, errs io.Writer) (code int, _ error) {
	for {
		f, err := l.receive()
		switch {
		case err != nil:
			return 0, honeyant.E("", honeyant.Unavailable, "", err)
		case f.kind == frameOutcome:
			return outcomeOf(f)
		case f.kind == frameData && out != nil:
			_, err = out.Write(f.body)
		case f.kind == frameErrors && errs != nil:
			_, err = errs.Write(f.body)
		}
		if err != nil {
			return 0, err
		}
	}
}

// sendInput ends the link if the input fails, so that the command does not see a proper end.
func (s Streams) sendInput(l *link) {
	buf := make([]byte, frameBytes)
	for s.In != nil {
		n, err := s.In.Read(buf)
		if _, unsent := (stream{l, frameData}).Write(buf[:n]); unsent != nil {
			return
		}
		if err == io.EOF {
			break
		}
		if err != nil {
			l.end(fmt.Errorf("the command's input has failed: %w", err))
			return
		}
	}
	_ = l.send(frameEndOfInput, nil) // copyOutput notices
}

func (s Streams) sendSizes(l *link) {
	for {
		select {
		case w := <-s.Resized:
			_ = l.sendJSON(frameResize, w) // copyOutput notices
		case <-l.ctx.Done():
			return
		}
	}
}
