// This file delays a program's start until its database answers, since many programs connect only
// once. The wait has a deadline, so a lost database never keeps a program from starting.

package database

import (
	"context"
	"fmt"
	"time"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/wait"
)

const (
	// StartPatience is how long a command or a worker waits for its database.
	StartPatience = 2 * time.Minute
	// JobPatience is the same for a job. It is less than `app job run` waits for a run to begin.
	JobPatience = 30 * time.Second

	awaitPace = 250 * time.Millisecond
)

// Await returns when an application's database takes logins at this machine's address for it, or
// after the limit. It returns at once if the application has none.
func Await(ctx context.Context, colony registry.Client, name string, limit time.Duration, say func(string)) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	app, err := spec.LoadApp(ctx, colony, name)
	if err != nil { // the start reads it again, and reports that
		return
	}
	awaitServer(ctx, app.Database, limit, say)
}

func awaitServer(ctx context.Context, d *spec.AppDatabase, limit time.Duration, say func(string)) {
	if d == nil {
		return
	}
	r, err := RecipeNamed(d.Recipe)
	if err != nil || r.Answers(d.Address) {
		return
	}
	say(fmt.Sprintf("waiting up to %.0f s for its database", limit.Seconds()))
	for wait.For(ctx, awaitPace) == nil {
		if r.Answers(d.Address) {
			return
		}
	}
	if ctx.Err() == context.DeadlineExceeded {
		say("its database does not answer, so it starts without")
	}
}
