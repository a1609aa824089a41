// This file picks the build of an image from an application's log.

package remote

import (
	"context"
	"strings"
	"time"

	"github.com/honeyant/honeyant/api/spec"
)

// FollowImageBuild passes on what the build of a release's image prints, until that or ctx has
// ended. An application that has been purged may have left lines with the same number.
func (c *Client) FollowImageBuild(ctx context.Context, r spec.Release, each func(text string)) {
	const skew = 5 * time.Second // between the machines' clocks
	since := time.Now().Add(-skew)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	take := func(line Line) {
		text, isMarked := strings.CutPrefix(line.Text, spec.ImageBuildMark(r.Number))
		switch {
		case line.Time.Before(since), ctx.Err() != nil:
		case isMarked:
			each(text)
		case line.says(r.App, spec.ImageBuildEndLine(r.Number)):
			cancel()
		}
	}
	c.Follow(ctx, Target{App: r.App}, &Log{}, Follower{Line: take, Lost: func(error) {}, Back: func(string) {}})
}
