// This file records how far an upgrade has closed what older releases left open. Each item is
// converted once, so whatever a person opens afterwards stays open.

package spec

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api/registry"
)

const (
	conversionKey = registry.Conversion + "state"
	tasksPrefix   = registry.Conversion + "tasks/"
)

// Conversion is the state of the whole. Its zero value has not begun.
type Conversion struct {
	Planned []string `json:"planned,omitempty"` // the steps whose tasks are stored
	Failure string   `json:"failure,omitempty"` // why some step has no list of tasks
	Done    bool     `json:"done,omitempty"`
}

// ConversionTask is one step for one subject, such as a directory or an application.
type ConversionTask struct {
	Step    string `json:"step"`
	Subject string `json:"subject"`
	Done    bool   `json:"done,omitempty"`
	Outcome string `json:"outcome,omitempty"` // for people; empty if nothing had to change
	Failure string `json:"failure,omitempty"` // of the last try
}

// LoadConversion returns the state.
func LoadConversion(ctx context.Context, colony registry.Client) (c Conversion, err error) {
	_, err = get(ctx, colony, conversionKey, &c)
	return c, err
}

// Save stores the state.
func (c Conversion) Save(ctx context.Context, colony registry.Client) error {
	text, _ := json.Marshal(c) // strings cannot fail
	return colony.Put(ctx, conversionKey, text)
}

// ConversionTasks returns all tasks, by subject.
func ConversionTasks(ctx context.Context, colony registry.Client) ([]ConversionTask, error) {
	tasks, err := registry.ListJSON[ConversionTask](ctx, colony, tasksPrefix)
	slices.SortStableFunc(tasks, func(a, b ConversionTask) int { return strings.Compare(a.Subject, b.Subject) })
	return tasks, err
}

// Save stores the task.
func (t ConversionTask) Save(ctx context.Context, colony registry.Client) error {
	text, _ := json.Marshal(t) // strings cannot fail
	return colony.Put(ctx, fmt.Sprintf("%s%s/%x", tasksPrefix, t.Step, sha256.Sum256([]byte(t.Subject))), text)
}

// HostsAnything reports whether the colony has anything that a conversion could concern.
func HostsAnything(ctx context.Context, colony registry.Client) (bool, error) {
	for _, prefix := range []string{registry.Sites, registry.Services, registry.Apps, registry.Users} {
		entries, err := colony.List(ctx, prefix)
		if err != nil || len(entries) > 0 {
			return len(entries) > 0, err
		}
	}
	return false, nil
}
