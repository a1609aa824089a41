package main

import (
	"context"
	"os"
	"strings"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/cmd/internal/command"
)

// warningDeadline bounds the wait for a warning, which must not hold up its command.
const warningDeadline = 10 * time.Second

// warningOf asks whether a step would end fail-over, recovery points, a site or a service. Any
// fault comes again with the step itself.
func (o *options) warningOf(ctx context.Context, step api.NodeChange) string {
	ctx, cancel := context.WithTimeout(ctx, warningDeadline)
	defer cancel()
	var w api.Warning
	_ = api.NodeTryMethod.Call(ctx, o.client().Call, step, &w)
	if !step.Remove && !step.Drain {
		return w.Warning
	}
	var s api.Status
	_ = api.StatusMethod.Query(ctx, o.client().Call, &s)
	return strings.TrimSpace(w.Warning + "\n" + s.Stranded(step.Node))
}

// warn prints a warning, if there is one.
func warn(text string) {
	if text != "" {
		command.Printf(os.Stderr, "%s\n", text)
	}
}
