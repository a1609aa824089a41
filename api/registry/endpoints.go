// This file declares the daemon's methods that take or return this package's types.

package registry

import (
	"time"

	"github.com/honeyant/honeyant/internal/endpoint"
)

// Other releases call the methods by these names, so they never change.
const (
	ClockMethod endpoint.Method[endpoint.None, time.Time] = "registry.clock"
	GetMethod   endpoint.Method[Query, Entry]             = "registry.get"
	ListMethod  endpoint.Method[Query, Page]              = "registry.list"
	PutMethod   endpoint.Method[Change, endpoint.None]    = "registry.put"
	StampMethod endpoint.Method[Query, uint64]            = "registry.stamp"
	WatchMethod endpoint.Method[Query, uint64]            = "registry.watch"
)
