// This file queues the removals of safeguards until an alert has told of them. Only the
// leader can use it, so no other machine can take an entry back.

package alerts

import (
	"context"
	"slices"

	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/setting"
)

const name = meta.SettingSecret + "safeguards"

// maxGroups bounds the queue. Removals of further groups are counted in one more.
const maxGroups = 20

// SafeguardRemoval is what one machine has done by one command, once or several times. So a flood
// of one command cannot hide another.
type SafeguardRemoval struct {
	Group string `json:"group"` // the machine and the command
	Text  string `json:"text"`  // the last one, such as "n4 removed the snapshot monday"
	Count int    `json:"count"`
}

// AddRemoval queues a removal.
func AddRemoval(ctx context.Context, leader meta.Doer, group, text string) error {
	return setting.UpdateJSON(ctx, leader, name, func(queue *[]SafeguardRemoval) {
		if index(*queue, group) < 0 && len(*queue) >= maxGroups {
			group = "others"
		}
		if index(*queue, group) < 0 {
			*queue = append(*queue, SafeguardRemoval{Group: group})
		}
		r := &(*queue)[index(*queue, group)]
		r.Text = text
		r.Count++
	})
}

// ListRemovals returns the queue.
func ListRemovals(ctx context.Context, leader meta.Doer) ([]SafeguardRemoval, error) {
	return setting.LoadJSON[[]SafeguardRemoval](ctx, leader, name)
}

// ForgetRemovals takes a result of List off the queue. What was added since then stays.
func ForgetRemovals(ctx context.Context, leader meta.Doer, told []SafeguardRemoval) error {
	if len(told) == 0 {
		return nil
	}
	return setting.UpdateJSON(ctx, leader, name, func(queue *[]SafeguardRemoval) {
		for _, r := range told {
			if i := index(*queue, r.Group); i >= 0 {
				(*queue)[i].Count -= r.Count
			}
		}
		*queue = slices.DeleteFunc(*queue, func(r SafeguardRemoval) bool { return r.Count <= 0 })
	})
}

func index(queue []SafeguardRemoval, group string) int {
	return slices.IndexFunc(queue, func(r SafeguardRemoval) bool { return r.Group == group })
}
