// This file limits concurrent requests through links. Strangers never take all slots of a user or a
// drive, and one link never takes all of its maker's.

package sharing

import (
	"net/http"
	"sync"

	"github.com/honeyant/honeyant/api/links"
	"github.com/honeyant/honeyant/drive/served"
)

// Requests at a time.
const (
	maxOfLink  = 100
	maxOfMaker = 150
	maxOfAll   = served.MaxRequests / 2
)

var errCrowded = refuse(http.StatusServiceUnavailable, "too many people use this link now; try again later")

type placeCounts struct {
	mu    sync.Mutex
	taken map[string]int
}

var places = &placeCounts{taken: map[string]int{}}

func (p *placeCounts) take(l links.Link) (leave func(), err error) {
	limits := map[string]int{"link " + l.ID(): maxOfLink, "maker " + l.User: maxOfMaker, "all": maxOfAll}
	p.mu.Lock()
	defer p.mu.Unlock()
	for key, limit := range limits {
		if p.taken[key] >= limit {
			return nil, errCrowded
		}
	}
	for key := range limits {
		p.taken[key]++
	}
	return func() { p.leave(limits) }, nil
}

func (p *placeCounts) leave(limits map[string]int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for key := range limits {
		p.taken[key]--
		if p.taken[key] == 0 {
			delete(p.taken, key)
		}
	}
}
