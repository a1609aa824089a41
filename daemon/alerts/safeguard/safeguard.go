// Package safeguard queues the removals of safeguards until an alert has told of them. Only the
// leader can use it, so no other machine can take an entry back.
package safeguard

import (
	"context"
	"slices"

	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/setting"
)

const name = meta.SettingSecret + "safeguards"

// maxGroups bounds the queue. Removals of further groups are counted in one more.
const maxGroups = 20

// Removal is what one machine has done by one command, once or several times. So a flood of one
// command cannot hide another.
type Removal struct {
	Group string `json:"group"` // the machine and the command
	Text  string `json:"text"`  // the last one, such as "n4 removed the snapshot monday"
	Count int    `json:"count"`
}

// Add queues a removal.
func Add(ctx context.Context, leader meta.Doer, group, text string) error {
	return setting.UpdateJSON(ctx, leader, name, func(queue *[]Removal) {
		if index(*queue, group) < 0 && len(*queue) >= maxGroups {
			group = "others"
		}
		if index(*queue, group) < 0 {
			*queue = append(*queue, Removal{Group: group})
		}
		r := &(*queue)[index(*queue, group)]
		r.Text = text
		r.Count++
	})
}

// List returns the queue.
func List(ctx context.Context, leader meta.Doer) ([]Removal, error) {
	return setting.LoadJSON[[]Removal](ctx, leader, name)
}

// Done takes a result of List off the queue. What was added since then stays.
func Done(ctx context.Context, leader meta.Doer, told []Removal) error {
	if len(told) == 0 {
		return nil
	}
	return setting.UpdateJSON(ctx, leader, name, func(queue *[]Removal) {
		for _, r := range told {
			if i := index(*queue, r.Group); i >= 0 {
				(*queue)[i].Count -= r.Count
			}
		}
		*queue = slices.DeleteFunc(*queue, func(r Removal) bool { return r.Count <= 0 })
	})
}

func index(queue []Removal, group string) int {
	return slices.IndexFunc(queue, func(r Removal) bool { return r.Group == group })
}
