// This file limits containers' logs, which by default grow until the disk is full. It overrides no
// person's setting, and replaces no container that is kept for its files.

package compose

import (
	"cmp"
	"context"
	"slices"

	"go.yaml.in/yaml/v3"
)

const (
	logFileSize, logFiles = "10m", "3"
	// limitLabel tells a container whose log has our limit from one with the engine's.
	limitLabel = "honeyant.log-limit"
)

// Logs is what decides whether a service's log gets a limit.
type Logs struct {
	driver string   // the engine's default
	older  []string // the services with a container that has none of ours
}

// Logs asks the engine.
func (p Project) Logs(ctx context.Context) (*Logs, error) {
	engine, err := AskEngine(ctx)
	if err != nil {
		return nil, err
	}
	logs := &Logs{driver: engine.LoggingDriver}
	all, err := p.Containers(ctx)
	for _, c := range all {
		if c.Labels[limitLabel] == "" {
			logs.older = append(logs.older, c.Service())
		}
	}
	return logs, err
}

func (l *Logs) limit(name string, service *yaml.Node) {
	logging := copyOf(field(service, "logging"))
	options := copyOf(field(logging, "options"))
	if l == nil || slices.Contains(l.older, name) || field(options, "max-size").Kind != 0 {
		return
	}
	if cmp.Or(field(logging, "driver").Value, l.driver) != "json-file" { // the others have limits, or no files
		return
	}
	set(options, "max-size", quoted(logFileSize))
	set(options, "max-file", quoted(cmp.Or(field(options, "max-file").Value, logFiles)))
	set(logging, "driver", quoted("json-file"))
	set(logging, "options", options)
	set(service, "logging", logging)
	labels := copyOf(field(service, "labels"))
	set(labels, limitLabel, quoted(logFileSize))
	set(service, "labels", labels)
}

// copyOf returns a mapping that no other service shares.
func copyOf(mapping *yaml.Node) *yaml.Node {
	return &yaml.Node{Kind: yaml.MappingNode, Content: slices.Clone(mapping.Content)}
}
