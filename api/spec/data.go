// This file defines a DataRecord, which lists a service's images and its data on a machine's own
// disk. While a machine has such data, the service cannot move. An item leaves the record only when
// its data are in the colony or gone, or a person says so.

package spec

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/internal/shell"
)

// mostItems keeps a record within the registry's limit. Further paths count as their directory.
const mostItems = 50

// AllLayers is the key of all that containers have outside their volumes. A project that ignores it
// is disposable. It is no field, since a runner of 0.7.0 would drop one.
const AllLayers = "*:/"

// DataMachine is told by its ID: a replacement has the same name, and an empty disk.
type DataMachine struct {
	ID   string `json:"id"`
	Name string `json:"name"`
}

// DataItem is a file, directory or volume on a machine's own disk.
type DataItem struct {
	On     DataMachine `json:"machine"`
	Path   string      `json:"path"`
	Volume string      `json:"volume,omitempty"` // see compose.Store
	Name   string      `json:"name,omitempty"`   // of the volume in the engine
	Fixed  bool        `json:"fixed,omitempty"`  // the service could not be led to a moved copy
	Asked  bool        `json:"asked,omitempty"`  // a person has named it, and no write was seen
	// Container is the service of Compose that has Path outside its volumes.
	Container string `json:"container,omitempty"`
}

// Key is the same on all machines. Only that of a machine's own path begins with a slash.
func (i DataItem) Key() string {
	if i.Container != "" {
		return i.Container + ":" + i.Path
	}
	return cmp.Or(i.Volume, i.Path)
}

// InLayer reports whether a container has it outside its volumes.
func (i DataItem) InLayer() bool { return i.Container != "" }

func (i DataItem) String() string {
	if i.Container != "" {
		return i.Path + " in the container " + i.Container
	}
	if i.Volume == "" {
		return i.Path
	}
	return fmt.Sprintf("the volume %s (%s)", i.Volume, i.Path)
}

// PinnedImage is the one that the service runs, whatever its name means on another machine.
type PinnedImage struct {
	Sum     string    `json:"sum"`
	Digest  string    `json:"digest,omitempty"` // by which a registry may have it
	Arch    string    `json:"arch"`             // of the machine
	Built   time.Time `json:"built,omitzero"`
	Tagged  string    `json:"tagged,omitempty"`  // the Sum of what the name meant on DataRecord.Last
	Wanted  bool      `json:"wanted,omitempty"`  // a machine could not pull it
	Archive string    `json:"archive,omitempty"` // the SHA-256 of the file that the owner has saved then
	// Stateless says that it declares no volume. A pin from before level 9 may lack that.
	Stateless bool `json:"stateless,omitempty"`
}

// DataRecord outlasts the definition, as the data do.
type DataRecord struct {
	Last    DataMachine `json:"last,omitzero"`     // has started the service last
	Version uint64      `json:"version,omitempty"` // of the definition then
	// Enrolled has the IDs of the machines that have told what they have. 0.6.0 does not.
	Enrolled []string `json:"enrolled,omitempty"`

	Local   []DataItem             `json:"local,omitempty"`
	Moved   []string               `json:"moved,omitempty"`   // keys
	Ignored []string               `json:"ignored,omitempty"` // keys
	Images  map[string]PinnedImage `json:"images,omitempty"`

	// Only an application has these.
	Started Release      `json:"started,omitzero"` // last, with its files installed and read
	Uses    []ImageUse   `json:"uses,omitempty"`   // in the order of their numbers
	Next    *Preparation `json:"next,omitempty"`

	Move    bool   `json:"move,omitempty"`    // the next start is to move the items in
	Failure string `json:"failure,omitempty"` // of the last move

	Identity   string `json:"identity,omitempty"`   // of the directory and the command
	Removed    bool   `json:"removed,omitempty"`    // by a person, and not added since
	Generation int    `json:"generation,omitempty"` // counts the other services that had this path
	Unwatched  bool   `json:"unwatched,omitempty"`  // an older runner may have left unknown data
}

// DataKey is where the registry has the record of a service.
func DataKey(service string) string { return "data/" + strings.TrimPrefix(service, "/") }

func decode(value []byte) (*DataRecord, error) {
	r := &DataRecord{Images: map[string]PinnedImage{}}
	if len(value) == 0 {
		return r, nil
	}
	return r, json.Unmarshal(value, r)
}

// LoadData returns an empty record if there is none.
func LoadData(ctx context.Context, colony registry.Client, service string) (*DataRecord, error) {
	e, err := colony.Get(ctx, DataKey(service))
	if err != nil {
		return nil, err
	}
	return decode(e.Value)
}

// UpdateData returns the record as it has stored it. edit may run several times.
func UpdateData(ctx context.Context, colony registry.Client, service string, edit func(*DataRecord) error) (r *DataRecord, err error) {
	err = colony.Update(ctx, DataKey(service), func(old []byte) (_ []byte, err error) {
		r, err = decode(old)
		if err != nil {
			return nil, err
		}
		if err := edit(r); err != nil {
			return nil, err
		}
		return json.Marshal(r)
	})
	return r, err
}

// KeyWithin reports whether a key is one of the others, or a path below one.
func KeyWithin(key string, others ...string) bool {
	return slices.ContainsFunc(others, func(other string) bool {
		rest, ok := strings.CutPrefix(key, other)
		return ok && (rest == "" || rest[0] == '/' || other == "/")
	})
}

// IncludeWord adds a word to a set.
func IncludeWord(set *[]string, word string) {
	if !slices.Contains(*set, word) {
		*set = append(*set, word)
	}
}

// Find returns the machine's item that has or contains a key, or nil.
func (r *DataRecord) Find(m DataMachine, key string) *DataItem {
	for i, item := range r.Local {
		if item.On.ID == m.ID && KeyWithin(key, item.Key()) {
			return &r.Local[i]
		}
	}
	return nil
}

// Add notes an item in the place of those within it, unless it is ignored or a part of another.
func (r *DataRecord) Add(item DataItem) {
	known := r.Find(item.On, item.Key())
	switch {
	case KeyWithin(item.Key(), r.Ignored...):
	case known == nil:
		if len(r.Local) >= mostItems && item.Volume == "" {
			item.Path, item.Fixed = path.Dir(item.Path), true
		}
		r.Drop(item.On, item.Key())
		r.Local = append(r.Local, item)
	case known.Key() == item.Key():
		*known = item
	}
}

// Drop forgets a machine's items within a key.
func (r *DataRecord) Drop(m DataMachine, key string) {
	r.Local = slices.DeleteFunc(r.Local, func(i DataItem) bool { return i.On.ID == m.ID && KeyWithin(i.Key(), key) })
}

// On returns a machine's items.
func (r *DataRecord) On(m DataMachine) []DataItem {
	return slices.DeleteFunc(slices.Clone(r.Local), func(i DataItem) bool { return i.On.ID != m.ID })
}

// Disposable reports whether the containers may lose what they write outside their volumes, except
// for databases. All items in the layers of such a project are databases.
func (r *DataRecord) Disposable() bool { return slices.Contains(r.Ignored, AllLayers) }

// SetDisposable also forgets the data in containers. The next look finds the databases among them.
func (r *DataRecord) SetDisposable(disposable bool) {
	if disposable == r.Disposable() {
		return
	}
	r.Ignored = slices.DeleteFunc(r.Ignored, func(key string) bool { return key == AllLayers })
	if disposable {
		r.Ignored = append(r.Ignored, AllLayers)
		r.Local = slices.DeleteFunc(r.Local, DataItem.InLayer)
	}
}

// InLayers returns the items that containers have outside their volumes.
func (r *DataRecord) InLayers() []DataItem {
	return slices.DeleteFunc(slices.Clone(r.Local), func(i DataItem) bool { return !i.InLayer() })
}

// Other returns another machine than m that has items.
func (r *DataRecord) Other(m DataMachine) (DataMachine, bool) {
	for _, i := range r.Local {
		if i.On.ID != m.ID {
			return i.On, true
		}
	}
	return DataMachine{}, false
}

// Bars returns the machine whose data keep m from starting the service. The last one may always go
// on: it has the newest.
func (r *DataRecord) Bars(m DataMachine) (DataMachine, bool) {
	switch {
	case r.Last.ID == m.ID:
		return DataMachine{}, false
	case r.Last.ID != "" && (r.Move || len(r.On(r.Last)) > 0):
		return r.Last, true
	}
	return r.Other(m)
}

// NameItems names some items for a person.
func NameItems(items []DataItem) string {
	const most = 4
	var names []string
	for _, i := range items[:min(len(items), most)] {
		names = append(names, i.String())
	}
	if len(items) > most {
		names = append(names, fmt.Sprintf("and %d more", len(items)-most))
	}
	return strings.Join(names, ", ")
}

// DataCommand returns a line of `honeyant service data` for a shell.
func DataCommand(dir string, args ...string) string {
	return "honeyant service data " + shell.Join(append([]string{dir}, args...)...)
}

// MoveDataStep is the next step for data that can be moved.
func MoveDataStep(dir string) string {
	return "Move them into the colony, which restarts it: " + DataCommand(dir, "--move-in")
}

// DatabaseStep is the next step for a database that a container has outside its volumes.
func DatabaseStep(dir string, database DataItem) string {
	ignore := DataCommand(dir, "--ignore", database.Key())
	if database.Fixed {
		return "Copy the database into a volume, as `honeyant help app-containers#a-database-outside-the-volumes` shows. Or, if it may be lost: " + ignore
	}
	return "Make the database's directory a volume, which restarts the project: " + DataCommand(dir, "--move-in") + ". Or, if it may be lost: " + ignore
}
