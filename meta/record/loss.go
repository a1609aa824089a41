package record

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"path"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/rpc/wire"
)

// LossKind tells what the colony has given up.
type LossKind uint8

// The kinds of losses.
const (
	LossWrite    LossKind = iota + 1 // a machine accepted changes and could not commit them
	LossLog                          // a sync log could not be replayed in full
	LossTrash                        // deleted files left the trash early, or bypassed it
	LossFile                         // a person gave up a file that lacked data
	LossStore                        // a store with last copies was removed by force
	LossRollback                     // the metadata went back to an earlier state
	LossRestore                      // a restore could not bring something back
	LossConflict                     // two machines changed a file, and one version is kept elsewhere
)

var lossNames = [...]string{"", "write", "sync-log", "trash", "file", "store", "rollback", "restore", "conflict"}

// Known reports whether this program knows the kind.
func (k LossKind) Known() bool { return k != 0 && int(k) < len(lossNames) }

// String returns the kind's name in JSON and in the keys of alerts.
func (k LossKind) String() string {
	if !k.Known() {
		return fmt.Sprint("kind-", uint8(k))
	}
	return lossNames[k]
}

// Bounds of a Loss's texts, in bytes.
const (
	MaxLossPath   = 4096
	MaxLossDetail = 512
)

// Loss is an entry in the record of losses, from level 4 on.
type Loss struct {
	Kind LossKind
	Path string          // from the root of the main volume; empty if it is not known
	Ino  honeyant.Ino    // if set, the leader looks for the path
	Dir  honeyant.Ino    // if set, Path is only the name with which Ino was made in that directory
	Node honeyant.NodeID // the machine concerned, or 0

	First, At honeyant.Time // of the first and the last loss in this entry; zero: At, and now
	Count     uint64        // of files; 0 counts as 1
	Bytes     uint64        // as far as they are known
	Changes   uint64        // of names and attributes
	Detail    string        // the cause of the last loss

	Rest   bool   // it counts the losses that the record has no room for; all are below Path
	Sought bool   // the leader's search for paths has ended
	Number uint64 // of the entry's last change

	Copy honeyant.Ino // keeps the version of a conflict; from level 6 on

	unknown string // see wire.Codec.Keep
}

// Fields encodes or decodes the record.
func (l *Loss) Fields(c *wire.Codec) {
	Version(c, "loss")
	l.Listed(c)
	if c.Since(feature.Conflicts) {
		wire.Uint(c, &l.Copy)
	}
	c.Keep(&l.unknown)
}

// Listed encodes or decodes a loss as an element of a list.
func (l *Loss) Listed(c *wire.Codec) {
	wire.Uint(c, &l.Kind)
	c.String(&l.Path, MaxLossPath)
	wire.Uint(c, &l.Ino)
	wire.Uint(c, &l.Dir)
	wire.Uint(c, &l.Node)
	wire.Time(c, &l.First)
	wire.Time(c, &l.At)
	wire.Uint(c, &l.Count)
	wire.Uint(c, &l.Bytes)
	wire.Uint(c, &l.Changes)
	c.String(&l.Detail, MaxLossDetail)
	c.Bool(&l.Rest)
	c.Bool(&l.Sought)
	wire.Uint(c, &l.Number)
}

// Complete fills in the defaults and shortens long texts.
func (l *Loss) Complete(now honeyant.Time) {
	l.At = cmp.Or(l.At, now)
	l.First, l.Count = cmp.Or(l.First, l.At), max(l.Count, 1)
	l.Path, l.Detail = shorten(l.Path, MaxLossPath), shorten(l.Detail, MaxLossDetail)
}

func shorten(s string, most int) string {
	if len(s) <= most {
		return s
	}
	return strings.ToValidUTF8(s[:most-3], "?") + "..."
}

// Key returns the entry's key. Losses with the same key merge.
func (l *Loss) Key() []byte {
	key := append(NewKey(TabLoss, 17), byte(l.Kind))
	if l.Rest {
		return key
	}
	what := Number(uint64(l.Node)) + Number(l.Ino)
	if l.Ino == 0 {
		what += l.Path
	}
	if l.Copy != 0 {
		what += Number(l.Copy)
	}
	sum := sha256.Sum256([]byte(what))
	return append(key, sum[:16]...)
}

// LossSumKey returns the key of a kind's sum. That is a copy of the entry that changed last, with
// the count of all entries and the latest time.
func LossSumKey(k LossKind) []byte { return append(NewKey(TabLoss, 2), 0, byte(k)) }

// Fold turns the loss into a part of its kind's rest.
func (l *Loss) Fold() {
	if !path.IsAbs(l.Path) {
		l.Path = "/"
	}
	l.Rest, l.Ino, l.Dir, l.Node, l.Copy = true, 0, 0, 0, 0
}

// Merge adds an earlier entry with the same key.
func (l *Loss) Merge(old *Loss) {
	if l.Ino == 0 { // else it is still one file
		l.Count += old.Count
	}
	l.Bytes, l.Changes, l.unknown = l.Bytes+old.Bytes, l.Changes+old.Changes, old.unknown
	if old.First.Before(l.First) {
		l.First = old.First
	}
	if l.At.Before(old.At) {
		l.At, l.Detail = old.At, old.Detail
	}
	if l.Path == "" {
		l.Path, l.Dir = old.Path, old.Dir
	}
	for l.Rest && len(l.Path) > 1 && !strings.HasPrefix(old.Path+"/", l.Path+"/") {
		l.Path = path.Dir(l.Path)
	}
}

// Unsought reports whether the leader has yet to look for the path, or for the files of a removed
// machine.
func (l *Loss) Unsought() bool {
	return !l.Sought && (l.Ino != 0 || l.Kind == LossStore && l.Path == "" && !l.Rest)
}

// Cause returns the Detail of an early purge.
func (e Early) Cause() string {
	switch e {
	case EarlyStores:
		return "a store was nearly full"
	case EarlyUnfit:
		return "a path or its extended attributes were too long for the trash"
	case EarlyMetadata:
		return "a disk with metadata was nearly full"
	}
	return "the trash had reached its limit of files"
}

// CounterLoss numbers the changes of the record of losses.
const CounterLoss = "loss"

// CounterUnsought counts the losses that came without their paths.
const CounterUnsought = "loss.unsought"

// CounterListed names the counter of the entries of a kind, without its Rest.
func CounterListed(k LossKind) string { return CounterLoss + "." + k.String() }
