// This file declares the daemon's methods for the gateway, with the parts of their replies
// that it needs. This package may not import the daemon's types.

package door

import (
	"encoding/json"
	"time"

	"github.com/honeyant/honeyant/internal/endpoint"
	"github.com/honeyant/honeyant/meta/record"
)

// Other releases call the methods by these names, so they never change.
const (
	ListMethod      endpoint.Method[Request, listing]                    = "trash.door.ls"
	RestoreMethod   endpoint.Method[Request, restored]                   = "trash.door.restore"
	PurgeMethod     endpoint.Method[Request, endpoint.None]              = "trash.door.purge"
	CarryMethod     endpoint.Method[Request, bool]                       = "trash.door.carry"
	HistoryMethod   endpoint.Method[record.TrashQuery, record.TrashPage] = "trash.door.history"
	RetentionMethod endpoint.Method[record.TrashQuery, time.Duration]    = "trash.door.retention"

	undeleteMethod       endpoint.Method[json.RawMessage, restored] = "trash.undelete"
	serviceAddressMethod endpoint.Method[route, string]             = "service.address"
)

type listing struct {
	Entries []Entry
	More    bool
}

type restored struct {
	Next            json.RawMessage // the request for the rest
	Purged, Missing uint64
	Report          struct{ Missing []struct{ Path string } }
}

type route struct {
	Path  string `json:"path"`
	Port  int    `json:"port"`
	Trial bool   `json:"trial,omitempty"`
}
