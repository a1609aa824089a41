package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/admin"
	"github.com/honeyant/honeyant/cmd/command"
	"github.com/honeyant/honeyant/internal/ui/human"
)

// runJob is Call for a long method. Daemons that are too old for jobs get the plain call.
func (o *options) runJob(ctx context.Context, method string, params, result any) error {
	var j admin.Job
	switch err := o.client().Call(ctx, method+admin.StartSuffix, params, &j); {
	case errors.Is(err, honeyant.Unsupported):
		return o.client().Call(ctx, method, params, result)
	case err != nil:
		return err
	}
	return o.awaitJob(ctx, j, result)
}

// awaitJob shows a job's progress until it ends, and decodes its answer into result.
func (o *options) awaitJob(ctx context.Context, j admin.Job, result any) error {
	name, req := j.Name, admin.JobRequest{ID: j.ID}
	if j.Joined {
		fmt.Fprintf(os.Stderr, "Following `%s`, which began %s ago.\n", name, human.About(seconds(j.AgeSeconds)))
	}
	gone := false
	err := follow(ctx, o, func() (string, bool, error) {
		j = admin.Job{}
		err := o.client().Call(ctx, "job.get", req, &j)
		if gone = errors.Is(err, honeyant.NotExist) || errors.Is(err, honeyant.Unsupported); gone {
			return "", true, nil
		}
		return jobLine(&j, command.Width(os.Stderr)), j.Ended, err
	})
	switch {
	case gone:
		return &admin.Remote{Kind: honeyant.Unavailable, Text: "the leader changed or restarted, which ended `" + name + "`; run the command again"}
	case err != nil && ctx.Err() != nil:
		return errors.New("stopped waiting; `" + name + "` goes on. Run the command again to follow it")
	case err != nil:
		return err
	}
	return j.Outcome(result)
}

// jobLine returns the progress for a terminal of a width (0: unknown).
func jobLine(j *admin.Job, width int) string {
	const cells = 20
	line := command.Clean(cmp.Or(j.Stage, j.Name))
	switch {
	case j.Total > 0:
		share := min(1, float64(j.Done)/float64(j.Total))
		line += fmt.Sprintf(" [%-*s] %d %%", cells, strings.Repeat("#", int(cells*share)), int(100*share))
	case j.Done > 0:
		line += fmt.Sprintf(": %d", j.Done)
	}
	if j.LeftSeconds >= 1 {
		line += ", " + human.About(seconds(j.LeftSeconds)) + " left"
	}
	if runes := []rune(line); width > 0 && len(runes) >= width { // a wrapped line cannot be erased
		return string(runes[:width-1])
	}
	return line
}
