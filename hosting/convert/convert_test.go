package convert

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/honeyant/honeyant/api/registry/registrytest"
	"github.com/honeyant/honeyant/hosting/deploy"
)

// doors is a step that closes the subjects which are open.
type doors struct {
	open   []string
	before func(subject string) error
}

func (d *doors) steps() []Step {
	find := func(context.Context, Colony) (items []Item, _ error) {
		for _, name := range d.open {
			items = append(items, Item{Subject: name, Text: name + " closes."})
		}
		return items, nil
	}
	do := func(_ context.Context, _ Colony, subject string) (string, error) {
		if err := d.before(subject); err != nil {
			return "", err
		}
		d.open = slices.DeleteFunc(d.open, func(name string) bool { return name == subject })
		return subject + " is closed.", nil
	}
	return []Step{{Name: "doors", Find: find, Do: do}}
}

func bareColony(t *testing.T) Colony {
	return Colony{&deploy.Colony{Call: registrytest.New().Call, Mount: t.TempDir()}}
}

func TestAFailedTaskIsRetriedAndNoOtherIs(t *testing.T) {
	c := bareColony(t)
	d := &doors{open: []string{"a", "b", "c"}, before: func(subject string) error {
		if subject == "b" {
			return errors.New("it is jammed")
		}
		return nil
	}}
	if err := Run(t.Context(), c, d.steps()); err == nil || !slices.Equal(d.open, []string{"b"}) {
		t.Fatalf("%v are open: %v", d.open, err)
	}
	p, err := ReadProgress(t.Context(), c.Registry())
	if err != nil || p.Done || len(p.Outcomes) != 2 || !slices.Equal(p.Failures, []string{"b: it is jammed"}) {
		t.Fatalf("%+v, %v", p, err)
	}
	d.open, d.before = []string{"a", "b", "new"}, func(string) error { return nil } // a person opens two
	for range 2 {
		if err := Run(t.Context(), c, d.steps()); err != nil || !slices.Equal(d.open, []string{"a", "new"}) {
			t.Fatalf("%v are open: %v", d.open, err)
		}
	}
	p, err = ReadProgress(t.Context(), c.Registry())
	if err != nil || !p.Done || len(p.Outcomes) != 3 || len(p.Failures) > 0 {
		t.Fatalf("%+v, %v", p, err)
	}
}

func TestAConversionGoesOnAfterACrashAtAnyCall(t *testing.T) {
	for last, crashed := 0, true; crashed; last++ {
		c := bareColony(t)
		d := &doors{open: []string{"a", "b"}, before: func(string) error { return nil }}
		dying, calls := *c.Colony, 0
		dying.Call = func(ctx context.Context, method string, params, result any) error {
			calls++
			if calls > last {
				return errors.New("the process is dead")
			}
			return c.Call(ctx, method, params, result)
		}
		crashed = Run(t.Context(), Colony{&dying}, d.steps()) != nil
		err := Run(t.Context(), c, d.steps())
		p, _ := ReadProgress(t.Context(), c.Registry())
		if err != nil || len(d.open) > 0 || !p.Done || len(p.Outcomes) != 2 {
			t.Fatalf("after %d calls, %v are open: %+v, %v", last, d.open, p, err)
		}
	}
}
