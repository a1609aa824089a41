// This file follows a long job on the leader. The job outlives the command, so the error after an
// interrupt says how to resume.

package console

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/internal/human"
	longjob "github.com/honeyant/honeyant/internal/job"
	"github.com/honeyant/honeyant/internal/wait"
)

// RunJob is Call for a long method.
func (c Console) RunJob(ctx context.Context, method string, params, result any) error {
	var j api.Job
	if err := c.Client().Call(ctx, method+api.StartSuffix, params, &j); err != nil {
		return err
	}
	return c.AwaitJob(ctx, j, result)
}

// AwaitJob shows a job's progress until it ends, and decodes its answer into result.
func (c Console) AwaitJob(ctx context.Context, j api.Job, result any) error {
	name, req := j.Name, api.JobRequest{ID: j.ID}
	if j.Joined {
		fmt.Fprintf(os.Stderr, "Following `%s`, which began %s ago.\n", name, human.About(Seconds(j.AgeSeconds)))
	}
	gone := false
	err := c.Follow(ctx, func() (string, bool, error) {
		j = api.Job{}
		err := api.JobGetMethod.Call(ctx, c.Client().Call, req, &j)
		if gone = errors.Is(err, honeyant.NotExist); gone {
			return "", true, nil
		}
		return jobLine(&j, command.Width(os.Stderr)), j.Ended, err
	})
	switch {
	case gone:
		return &api.Remote{Kind: honeyant.Unavailable, Text: "the leader changed or restarted, which ended `" + name + "`; run the command again"}
	case err != nil && ctx.Err() != nil:
		return errors.New("stopped waiting; `" + name + "` goes on. Run the command again to follow it")
	case err != nil:
		return err
	}
	return j.Outcome(result)
}

// jobLine returns the progress for a terminal of a width (0: unknown).
func jobLine(j *api.Job, width int) string {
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
		line += ", " + human.About(Seconds(j.LeftSeconds)) + " left"
	}
	if runes := []rune(line); width > 0 && len(runes) >= width { // a wrapped line cannot be erased
		return string(runes[:width-1])
	}
	return line
}

// leaderlessWait is how long a command goes on asking while the colony has no leader.
const leaderlessWait = time.Minute

// Follow asks again and again how something goes until ask says that it is done, and shows what it
// says.
func (c Console) Follow(ctx context.Context, ask func() (line string, done bool, err error)) error {
	show := command.IsTerminal(os.Stderr) && !c.JSON
	heard := time.Now()
	for pause := 20 * time.Millisecond; ; pause = wait.Next(pause, 0, 200*time.Millisecond) {
		line, done, err := ask()
		if errors.Is(err, honeyant.Unavailable) && time.Since(heard) < leaderlessWait {
			err, line = nil, "the colony has no leader now; waiting for the next one"
		} else {
			heard = time.Now()
		}
		if show {
			fmt.Fprint(os.Stderr, "\r\x1b[K")
			if !done && err == nil {
				fmt.Fprint(os.Stderr, line)
			}
		}
		if done || err != nil {
			return err
		}
		if wait.For(ctx, pause) != nil {
			return errors.New("stopped waiting; the job continues in the background (honeyant worker ls)")
		}
	}
}

// Drained waits until a node is proven to hold nothing any more, and says how far it is. It gives
// up when nothing could be moved for as long as patience; 0: never.
func (c Console) Drained(ctx context.Context, target string, say io.Writer, patience time.Duration) (api.DrainProgress, error) {
	last, left, moved := "", uint64(math.MaxUint64), time.Now()
	for {
		var p api.DrainProgress
		if err := api.NodeDrainedMethod.Call(ctx, c.RunJob, api.Target{Node: target}, &p); err != nil && ctx.Err() == nil { // its proof reads all chunks
			return p, err
		}
		if line := p.String(); line != last && ctx.Err() == nil {
			fmt.Fprintln(say, line)
			last = line
		}
		if p.Done {
			return p, nil
		}
		if p.Stuck == "" || p.Left < left {
			left, moved = p.Left, time.Now()
		}
		if patience > 0 && time.Since(moved) > patience {
			return p, fmt.Errorf("%s holds data that cannot be moved. Add a machine, free space, or keep fewer copies "+
				"(honeyant policy set PATH copies=1), then retry. To cancel: honeyant node drain %s --undo", target, target)
		}
		if wait.For(ctx, time.Second) != nil {
			return p, fmt.Errorf("stopped waiting; the drain continues (honeyant node drain %s --undo cancels it)", target)
		}
	}
}

// Locally runs long work in this process, and shows what it tells with job.Tell. After an interrupt
// it returns at once: the work must bear the end of the process at any point.
func Locally[T any](ctx context.Context, c Console, run func(context.Context) (T, error)) (result T, _ error) {
	jobs := longjob.NewTable(context.WithoutCancel(ctx))
	s, _, err := jobs.Start("", "", func(ctx context.Context) (any, error) { return run(ctx) })
	if err == nil {
		err = c.Follow(ctx, func() (string, bool, error) {
			s = jobs.List()[0]
			return jobLine(&api.Job{Stage: s.Stage, Done: s.Done, Total: s.Total, LeftSeconds: s.Left.Seconds()}, command.Width(os.Stderr)), !s.Ended.IsZero(), nil
		})
	}
	if err != nil {
		return result, errors.New("interrupted; the command can be run again")
	}
	result, _ = s.Result.(T)
	return result, s.Err
}
