// This file tells a worker that ends after each batch from a one-off command, such as a Procfile's
// line that sends a newsletter. Both exit with 0 at once, so only the name can tell them apart.

package agent

import (
	"fmt"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/lazyregexp"
)

var batchName = lazyregexp.New(`worker|consumer|queue$`)

// judgeShortRun makes a crash of a one-off command's end, which takes a new release back.
func (r *JobRunner) judgeShortRun(end ending) ending {
	if end.result != spec.RunOK || batchName.MatchString(r.Job.BaseName()) {
		return end
	}
	return ending{result: spec.RunFailed, why: fmt.Sprintf("It exited with 0 within %s on %s. "+
		"If it is to start again after each batch, name it %s-worker. For a one-off command, use app exec.", spec.ShortRun, r.Machine, r.Job.BaseName())}
}
