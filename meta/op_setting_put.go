package meta

import (
	"bytes"
	"fmt"
	"strconv"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/limit"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// PutSetting stores a setting: a named value of at most 64 KiB. If Compare is set, it returns
// Conflict unless the current value equals Expect.
type PutSetting struct {
	Name    string
	Value   []byte // empty removes it
	Compare bool
	Expect  []byte
}

// Code implements Op.
func (*PutSetting) Code() Code { return CodePutSetting }

func (*PutSetting) newReply() *Done { return new(Done) }

// Fields implements Op.
func (o *PutSetting) Fields(c *wire.Codec) {
	c.String(&o.Name, 255)
	c.Bytes(&o.Value, 1<<16)
	c.Bool(&o.Compare)
	c.Bytes(&o.Expect, 1<<16)
}

func (o *PutSetting) eval(tx *Tx) (Reply, error) {
	const op = "meta.PutSetting"
	if o.Name == "" || len(o.Value) > limit.MaxSetting {
		return nil, honeyant.E(op, honeyant.Invalid, o.Name, fmt.Errorf("%d bytes", len(o.Value)))
	}
	if o.Name == SettingCluster {
		return nil, honeyant.E(op, honeyant.NotPermitted, o.Name, nil)
	}
	if err := o.checkLevel(tx); err != nil {
		return nil, err
	}
	k := record.NameKey(record.TabSetting, o.Name)
	old, was := tx.get(k)
	if o.Compare && !bytes.Equal(old, o.Expect) {
		return nil, honeyant.E(op, honeyant.Conflict, o.Name, nil)
	}
	if o.Name == SettingFeatureLevel { // both values were checked
		was, _ := tx.level()
		level, _ := parseLevel(o.Value)
		if was < feature.Tags && level >= feature.Tags {
			tx.retagOlderFiles()
		}
		if was < feature.Inheritance && level >= feature.Inheritance {
			inheritAfterUpgrade(tx)
		}
		if was < feature.InheritedKeys && level >= feature.InheritedKeys {
			nameKeysAfterUpgrade(tx)
		}
		if was < feature.Conflicts && level >= feature.Conflicts {
			conflictDirs{tx, honeyant.MainVolume}.limitOlder()
		}
	}
	switch {
	case len(o.Value) > 0 && !bytes.Equal(old, o.Value):
		tx.put(k, bytes.Clone(o.Value))
	case len(o.Value) == 0 && was:
		tx.del(k)
	}
	return &Done{}, nil
}

// checkLevel allows the feature level only to rise, and only to a level that this program supports.
// Any other value would keep every node from starting again.
func (o *PutSetting) checkLevel(tx *Tx) error {
	if o.Name != SettingFeatureLevel {
		return nil
	}
	now, err := tx.level()
	if err != nil {
		return err
	}
	level, err := parseLevel(o.Value)
	if err != nil || string(formatLevel(level)) != string(o.Value) || level < now || level > max(now, wire.Newest) {
		return honeyant.E("meta.PutSetting", honeyant.Invalid, o.Name, fmt.Errorf("%.20q: the level is %d and can be raised up to %d", o.Value, now, max(now, wire.Newest)))
	}
	return nil
}

// FeatureLevel is the highest format level that this program supports (rule 34).
const FeatureLevel = 9

// FeatureLevel stays untyped, as in 0.1.0. This line compiles only if it equals wire.Newest.
var _ [FeatureLevel]struct{} = [wire.Newest]struct{}{}

var levelKey = record.NameKey(record.TabSetting, SettingFeatureLevel)

// level returns the colony's committed format level.
func (t *Tx) level() (wire.Level, error) {
	value, ok := t.get(levelKey)
	if !ok {
		return wire.First, t.err
	}
	return parseLevel(value)
}

func parseLevel(value []byte) (wire.Level, error) {
	n, err := strconv.ParseUint(string(value), 10, 32)
	if err != nil || n == 0 {
		return 0, honeyant.E("meta.Level", honeyant.Corrupt, SettingFeatureLevel, err)
	}
	return wire.Level(n), nil
}

// RaiseLevel returns the operation that raises the format level to l. All members must support l.
func RaiseLevel(l wire.Level) Op {
	return &PutSetting{Name: SettingFeatureLevel, Value: formatLevel(l)}
}

func formatLevel(l wire.Level) []byte { return strconv.AppendUint(nil, uint64(l), 10) }

// Settings that this package reads itself.
const (
	SettingCluster      = "cluster"       // ID of the cluster; written by Bootstrap alone
	SettingFeatureLevel = "feature_level" // decimal; 1 if absent (rule 34)
)

// SettingSecret is the name prefix of settings that only the leader's own process may read or
// write. meta/metaclient refuses them (rule 33).
const SettingSecret = "secret."
