// This file records the drives of users from older releases, who had all of them. Each user keeps
// the present drives, so nothing is listed as closing.

package convert

import (
	"context"

	"github.com/honeyant/honeyant/api/accounts"
)

func grantsStep() Step {
	find := func(ctx context.Context, c Colony) ([]Item, error) {
		all, err := accounts.Store{Registry: c.Registry()}.List(ctx)
		if err != nil || len(all.Unconverted) == 0 {
			return nil, err
		}
		return []Item{{Subject: "users"}}, nil
	}
	do := func(ctx context.Context, c Colony, _ string) (string, error) {
		err := accounts.Store{Registry: c.Registry()}.Convert(ctx)
		if err != nil {
			return "", err
		}
		return "The users keep their present drives, and get no later one unasked. See: honeyant user ls", nil
	}
	return Step{Name: "grants", Find: find, Do: do}
}
