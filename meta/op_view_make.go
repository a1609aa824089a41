package meta

import (
	"bytes"
	"cmp"
	"errors"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta/history"
	"github.com/honeyant/honeyant/meta/record"
)

// OpenView starts a view of a tree as it is now, after all sessions have flushed. AddMembers and
// PublishView complete the view, or DropView cancels it. Only one view can be open at a time.
// OpenView returns Unsupported below level 2, or if the numbers for views are used up. Only the
// leader runs it.
type OpenView struct {
	Volume honeyant.VolumeID
	Path   []string
}

// Code implements Op.
func (*OpenView) Code() Code { return CodeOpenView }

func (*OpenView) newReply() *ReservedReply { return new(ReservedReply) }

// Fields implements Op.
func (o *OpenView) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
	wire.Slice(c, &o.Path, record.MaxSteps, func(c *wire.Codec, name *string) { c.String(name, honeyant.MaxName+1) })
}

func (o *OpenView) eval(tx *Tx) (Reply, error) {
	const op = "meta.OpenView"
	w := record.View{Base: record.FirstView + tx.count(record.CounterView), Span: tx.count(record.CounterInode) + 1}
	head := tx.viewsOf(o.Volume)
	switch {
	case tx.Level < feature.Views || !record.InView(w.Base+w.Span) || len(o.Path) > record.MaxSteps:
		return nil, honeyant.E(op, honeyant.Unsupported, "", nil)
	case head.Open:
		return nil, honeyant.E(op, honeyant.Conflict, "", errors.New("another snapshot is being made"))
	}
	// Look the path up without recording reads. The leases were just recalled, and recalling them
	// again could go on for as long as programs write.
	quiet := newTx(tx.base, Env{})
	if err := o.locate(op, quiet, &w); err != nil || quiet.err != nil {
		return nil, cmp.Or(quiet.err, err)
	}
	tx.setCount(record.CounterView, w.Base+w.Span-record.FirstView)
	tx.store(record.ViewKey(o.Volume, w.Base), w.Fields)
	head.Base, head.Span, head.Open = w.Base, w.Span, true
	tx.putViews()
	return &ReservedReply{First: honeyant.Ino(w.Base)}, nil
}

// locate fills in Path and Top.
func (o *OpenView) locate(op string, tx *Tx, w *record.View) error {
	w.Top = honeyant.RootIno
	for _, name := range o.Path {
		e, ok := tx.entry(o.Volume, w.Top, name)
		if !ok || e.Ino.InSnapshot() {
			return honeyant.E(op, honeyant.NotExist, name, nil)
		}
		step := record.Step{Dir: w.Top, Name: name, Links: 2}
		if e.Type == honeyant.ModeDir {
			step.Links++
		}
		w.Path, w.Top = append(w.Path, step), e.Ino
	}
	root, err := tx.directory(op, o.Volume, honeyant.RootIno)
	if err != nil || len(o.Path) > 0 {
		return err
	}
	w.Path = []record.Step{{Dir: honeyant.RootIno, Links: root.Attr.Nlink}}
	for _, name := range []string{honeyant.SnapshotDir, honeyant.TrashDir} {
		if e, _ := tx.entry(o.Volume, honeyant.RootIno, name); e.Ino.InSnapshot() {
			w.Path[0].Links--
		}
	}
	return nil
}

// AddMembers stores some pages of the open view's member bitmap. Only the leader runs it.
type AddMembers struct {
	Volume honeyant.VolumeID
	Base   uint64
	Pages  []history.Page // at most MaxPages
}

// MaxPages bounds the pages of one AddMembers.
const MaxPages = 400

// Code implements Op.
func (*AddMembers) Code() Code { return CodeAddMembers }

func (*AddMembers) newReply() *Done { return new(Done) }

// Fields implements Op.
func (o *AddMembers) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
	wire.Uint(c, &o.Base)
	wire.Slice(c, &o.Pages, MaxPages, func(c *wire.Codec, p *history.Page) {
		wire.Uint(c, &p.First)
		c.Bytes(&p.Words, history.MaxPage)
	})
}

func (o *AddMembers) eval(tx *Tx) (Reply, error) {
	for _, p := range o.Pages {
		tx.put(history.PageKey(o.Volume, p.First, o.Base), bytes.Clone(p.Words))
	}
	return &Done{}, tx.checkOpen("meta.AddMembers", o.Volume, o.Base)
}

func (t *Tx) checkOpen(op string, v honeyant.VolumeID, base uint64) error {
	if head := t.viewsOf(v); !head.Open || head.Base != base {
		return honeyant.E(op, honeyant.Stale, "snapshot", errors.New("it is not being made"))
	}
	return nil
}

// PublishView gives the open view its name, and removes the empty directory Placeholder that stood
// in for it. See record.View for the other fields. Only the leader runs it.
type PublishView struct {
	Volume            honeyant.VolumeID
	Base              uint64
	Home              honeyant.Ino
	Name, Placeholder string
	Note              []byte
	Files, Bytes      uint64
	Outside           uint64 // from level 4 on
	Closed            bool   // from level 9 on
}

// Code implements Op.
func (*PublishView) Code() Code { return CodePublishView }

func (*PublishView) newReply() *Done { return new(Done) }

// Fields implements Op.
func (o *PublishView) Fields(c *wire.Codec) {
	wire.Uint(c, &o.Volume)
	wire.Uint(c, &o.Base)
	wire.Uint(c, &o.Home)
	c.String(&o.Name, honeyant.MaxName+1)
	c.String(&o.Placeholder, honeyant.MaxName+1)
	c.Bytes(&o.Note, honeyant.MaxXattr)
	wire.Uint(c, &o.Files)
	wire.Uint(c, &o.Bytes)
	if c.Since(feature.ViewOutsiders) {
		wire.Uint(c, &o.Outside)
	}
	if c.Since(feature.Nightly) {
		c.Bool(&o.Closed)
	}
}

func (o *PublishView) eval(tx *Tx) (Reply, error) {
	const op = "meta.PublishView"
	w, err := tx.loadView(op, o.Volume, o.Base)
	if err = cmp.Or(err, tx.checkOpen(op, o.Volume, o.Base), record.CheckName(op, o.Name)); err != nil {
		return nil, err
	}
	if len(o.Note) > honeyant.MaxXattr {
		return nil, honeyant.E(op, honeyant.TooBig, o.Name, nil)
	}
	if _, err := (&Rmdir{Volume: o.Volume, Parent: o.Home, Name: o.Placeholder}).eval(tx); err != nil {
		return nil, err
	}
	tx.viewsOf(o.Volume).Open = false
	tx.putViews()
	w.Home, w.Note, w.Files, w.Bytes, w.Outside = o.Home, o.Note, o.Files, o.Bytes, o.Outside
	w.Closed = o.Closed
	return &Done{}, tx.nameView(op, o.Volume, w, o.Name)
}
