// This file stops a project without removing its containers, if they have files outside their
// volumes. The next `up` reuses them. They have no restart policy meanwhile, so the engine never
// starts them.

package compose

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/honeyant/honeyant/internal/wait"
)

// sweepDeadline bounds the look at stopped containers. After it they stay.
const sweepDeadline = 10 * time.Second

// End is Halt and Sweep.
func (p Project) End() error {
	err := p.Halt()
	if err != nil {
		return err
	}
	return p.Sweep()
}

// Halt kills the containers.
func (p Project) Halt() error {
	if !p.Keeps || p.engineless() {
		return p.Remove()
	}
	ctx, cancel := context.WithTimeout(context.Background(), removeDeadline)
	defer cancel()
	for {
		all, err := p.all(ctx)
		if err != nil {
			return unasked(err)
		}
		faults := make([]error, len(all))
		var halts sync.WaitGroup
		for i, c := range all {
			halts.Go(func() { faults[i] = c.halt(ctx) })
		}
		halts.Wait()
		if !slices.ContainsFunc(all, func(c Container) bool { return c.alive() }) {
			return nil
		}
		if wait.For(ctx, 100*time.Millisecond) != nil {
			return fmt.Errorf("cannot stop the service's containers: %w. See: docker ps", cmp.Or(errors.Join(faults...), ctx.Err()))
		}
	}
}

func (c *Container) alive() bool {
	return c.State == "running" || c.State == "paused" || c.State == "restarting"
}

func (c *Container) halt(ctx context.Context) (err error) {
	if c.alive() {
		err = c.Do(ctx, "kill")
	}
	return errors.Join(err, c.setRestart(ctx, "no"))
}

// Sweep follows Halt. It removes the containers unless one may have data.
func (p Project) Sweep() error {
	if !p.Keeps {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), sweepDeadline)
	defer cancel()
	layers, err := p.Layers(ctx)
	if err == nil && len(layers) == 0 {
		return p.Remove()
	}
	return p.Halt() // the engine may still have been starting one
}

// Reuse gives the kept containers their restart policies back.
func (p Project) Reuse(ctx context.Context, config *Config) error {
	all, err := p.Containers(ctx)
	for _, c := range all {
		if s := config.Services[c.Service()]; s != nil {
			err = errors.Join(err, c.setRestart(ctx, s.restartPolicy()))
		}
	}
	return err
}

// restartPolicy is in the form of `docker run --restart`.
func (s *Service) restartPolicy() string {
	switch policy := s.Deploy.Restart; policy.Condition {
	case "":
		return cmp.Or(s.Restart, "no")
	case "any":
		return "always"
	case "none":
		return "no"
	default:
		return fmt.Sprint(policy.Condition, ":", policy.Attempts)
	}
}

func (c *Container) setRestart(ctx context.Context, policy string) error {
	name, limit, _ := strings.Cut(policy, ":")
	tries, _ := strconv.Atoi(limit) // it is optional
	ctx, cancel := context.WithTimeout(ctx, askDeadline)
	defer cancel()
	body, _ := json.Marshal(map[string]any{"RestartPolicy": map[string]any{"Name": name, "MaximumRetryCount": tries}}) // plain values
	resp, err := request(ctx, http.MethodPost, c.target("update"), body)
	if err != nil {
		return err
	}
	return resp.Body.Close()
}
