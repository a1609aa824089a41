package meta

import (
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// GetSetting returns a setting's value, which is empty if it is not set.
type GetSetting struct {
	Name string
}

// Code implements Op.
func (*GetSetting) Code() Code { return CodeGetSetting }

func (*GetSetting) newReply() *SettingReply { return new(SettingReply) }

// Fields implements Op.
func (o *GetSetting) Fields(c *wire.Codec) {
	c.String(&o.Name, 255)
}

func (o *GetSetting) eval(tx *Tx) (Reply, error) {
	v, _ := tx.get(record.NameKey(record.TabSetting, o.Name))
	return &SettingReply{Value: v}, nil
}

// SettingKey returns a setting's database key, for callers that watch applied changes.
func SettingKey(name string) []byte { return record.NameKey(record.TabSetting, name) }

// SettingReply holds a setting's value.
type SettingReply struct {
	Value []byte
}

// Fields implements Reply.
func (r *SettingReply) Fields(c *wire.Codec) {
	c.Bytes(&r.Value, 1<<16)
}
