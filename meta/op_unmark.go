package meta

import (
	"encoding/binary"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/record"
)

// UnmarkWindows removes the marks of windows that need no defragmenting, unless they were written
// since FindFragments saw them. Only the leader runs it.
type UnmarkWindows struct {
	Volume honeyant.VolumeID
	Marks  []WindowMark // at most MaxWindows
}

// MaxWindows bounds the marks in one operation or reply.
const MaxWindows = 1024

// Window is an aligned range of a file, which is defragmented by itself.
type Window struct {
	Data   record.DataID
	Offset uint64
}

// Window returns the window in which the extent begins.
func (e *PlacedExtent) Window() Window { return Window{e.Data, e.Offset &^ (fragmentWindow - 1)} }

// WindowMark is a marked window, with the version of the commit that marked it last.
type WindowMark struct {
	Window
	Version uint64
}

func windowMark(c *wire.Codec, m *WindowMark) {
	wire.Uint(c, &m.Data)
	wire.Uint(c, &m.Offset)
	wire.Uint(c, &m.Version)
}

// Code implements Op.
func (*UnmarkWindows) Code() Code { return CodeUnmarkWindows }

func (*UnmarkWindows) newReply() *Done { return new(Done) }

// Fields implements Op.
func (o *UnmarkWindows) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
	wire.Slice(c, &o.Marks, MaxWindows, windowMark)
}

func (o *UnmarkWindows) eval(tx *Tx) (Reply, error) {
	for _, m := range o.Marks {
		k := record.WindowKey(o.Volume, m.Data, m.Offset)
		if raw, ok := tx.get(k); ok {
			if version, _ := binary.Uvarint(raw); version == m.Version {
				tx.del(k)
			}
		}
	}
	return &Done{}, tx.err
}
