package metaclient

import (
	"errors"
	"fmt"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/feature"
	"github.com/honeyant/honeyant/internal/rpc"
	"github.com/honeyant/honeyant/internal/rpc/wire"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/lease"
)

// Methods of ProtoMeta.
const (
	methodDo rpc.Method = iota + 1
	methodRenew
	methodReassert
	methodRelease
	methodRecalls
	methodReturn
	methodReclaim
)

// maxCover bounds the inodes in a call's Cover.
const maxCover = 16

// maxOp bounds an encoded operation or reply, in bytes.
const maxOp = 4 << 20

// doRequest is one operation.
type doRequest struct {
	call meta.Call // without Op
	op   []byte
}

func (r *doRequest) fields(c *wire.Codec) {
	wire.Uint(c, &r.call.Session)
	wire.Uint(c, &r.call.Slot)
	wire.Uint(c, &r.call.Seq)
	c.Bool(&r.call.Retry)
	wire.Uint(c, &r.call.Stamp)
	c.Bool(&r.call.Lease)
	wire.Slice(c, &r.call.Cover, maxCover, openFile)
	c.View(&r.op, maxOp)
	if c.Since(feature.LeaseReads) {
		c.Bool(&r.call.Unchecked)
		c.Bool(&r.call.Hold)
	}
}

// reassertRequest is one part of a session's list of open files.
type reassertRequest struct {
	session honeyant.SessionID
	as      meta.Reasserted
	open    []lease.OpenFile
	last    bool
}

// maxOpens bounds the files that one message names.
const maxOpens = 4096

func (r *reassertRequest) fields(c *wire.Codec) {
	wire.Uint(c, &r.session)
	wire.Uint(c, &r.as.Epoch)
	wire.Uint(c, &r.as.Stamp)
	wire.Slice(c, &r.open, maxOpens, openFile)
	c.Bool(&r.last)
	wire.Uint(c, &r.as.Term)
}

func openFile(c *wire.Codec, f *lease.OpenFile) {
	wire.Uint(c, &f.Volume)
	wire.Uint(c, &f.Ino)
}

// releaseRequest lists files that a session has closed.
type releaseRequest struct {
	session honeyant.SessionID
	files   []meta.ReleasedFile
}

func (r *releaseRequest) fields(c *wire.Codec) {
	wire.Uint(c, &r.session)
	wire.Slice(c, &r.files, maxOpens, func(c *wire.Codec, f *meta.ReleasedFile) {
		openFile(c, &f.OpenFile)
		wire.Uint(c, &f.Stamp)
	})
}

// renewRequest is a session's keep-alive. It also says whether the session wants leases.
type renewRequest struct {
	session honeyant.SessionID
	epoch   uint64
	want    bool
	takes   time.Duration // the quickest of its recent renewals; 0: not told
}

func (r *renewRequest) fields(c *wire.Codec) {
	wire.Uint(c, &r.session)
	wire.Uint(c, &r.epoch)
	c.Bool(&r.want)
	if c.Since(feature.LongLeases) {
		wire.Int(c, &r.takes)
	}
}

func renewalFields(c *wire.Codec, r *meta.Renewal) {
	wire.Uint(c, &r.Epoch)
	wire.Int(c, &r.TTL)
	wire.Uint(c, &r.LeaseTerm)
	wire.Int(c, &r.LeaseTTL)
	if c.Since(feature.LongLeases) {
		wire.Uint(c, &r.Policies)
		wire.Uint(c, &r.Owners)
	}
	if c.Decoding() && (r.TTL < 0 || r.TTL > time.Hour || r.LeaseTTL < 0 || r.LeaseTTL > time.Hour) {
		c.Failf("TTL %v, of leases %v", r.TTL, r.LeaseTTL)
	}
}

// recallsRequest acknowledges recalls up to ack and asks for more.
type recallsRequest struct {
	session honeyant.SessionID
	term    uint64
	ack     lease.Ack
	hold    time.Duration // the longest time to wait for more
}

// maxHold bounds how long a poll for recalls may wait at the leader.
const maxHold = 10 * time.Second

func (r *recallsRequest) fields(c *wire.Codec) {
	wire.Uint(c, &r.session)
	wire.Uint(c, &r.term)
	wire.Uint(c, &r.ack.Seq)
	wire.Int(c, &r.hold)
	if c.Decoding() && (r.hold < 0 || r.hold > maxHold) {
		c.Failf("hold %v", r.hold)
	}
	if c.Since(feature.Patches) {
		c.Bool(&r.ack.Tells)
		wire.Slice(c, &r.ack.InUse, maxOpens, openFile)
	}
}

func recallFields(c *wire.Codec, r *lease.Recall) {
	wire.Uint(c, &r.Epoch)
	wire.Uint(c, &r.Term)
	wire.Uint(c, &r.Seq)
	wire.Slice(c, &r.Files, maxOpens, openFile)
	wire.Slice(c, &r.Exclusive, maxOpens, openFile)
	if c.Since(feature.Patches) {
		wire.Slice(c, &r.Read, maxOpens, openFile)
		wire.Slice(c, &r.Patches, maxOpens, patchFields)
	}
}

func patchFields(c *wire.Codec, p *lease.Patch) {
	openFile(c, &p.Dir)
	wire.Attr(c, &p.Attr)
	wire.Slice(c, &p.Names, lease.MaxPatchedNames, func(c *wire.Codec, n *lease.PatchedName) {
		c.String(&n.Name, honeyant.MaxName)
		wire.Uint(c, &n.Ino)
		wire.Uint(c, &n.Type)
	})
	c.Bool(&p.Complete)
}

// returnRequest returns exclusive leases.
type returnRequest struct {
	session honeyant.SessionID
	meta.Returned
}

func (r *returnRequest) fields(c *wire.Codec) {
	wire.Uint(c, &r.session)
	wire.Uint(c, &r.Stamp)
	wire.Slice(c, &r.Files, maxOpens, openFile)
	if c.Since(feature.Patches) {
		wire.Uint(c, &r.Epoch)
		wire.Slice(c, &r.Keep, maxOpens, wire.Attr)
	}
}

// reclaimRequest is one part of a session's list of exclusive leases.
type reclaimRequest struct {
	session honeyant.SessionID
	epoch   uint64
	stamp   uint64
	files   []lease.ReclaimedFile
	last    bool
}

func (r *reclaimRequest) fields(c *wire.Codec) {
	wire.Uint(c, &r.session)
	wire.Uint(c, &r.epoch)
	wire.Uint(c, &r.stamp)
	wire.Slice(c, &r.files, maxOpens, func(c *wire.Codec, f *lease.ReclaimedFile) {
		openFile(c, &f.OpenFile)
		wire.Uint(c, &f.Version)
	})
	c.Bool(&r.last)
	if c.More() { // older sessions omit it
		r.flights(c)
	}
}

// flights encodes or decodes the extra fields of the files that have a Flush in flight.
func (r *reclaimRequest) flights(c *wire.Codec) {
	var list []int
	for n := range r.files {
		if r.files[n].InFlight {
			list = append(list, n)
		}
	}
	wire.Slice(c, &list, maxOpens, func(c *wire.Codec, n *int) {
		at := uint64(*n)
		wire.Uint(c, &at)
		if at >= uint64(len(r.files)) {
			c.Failf("file %d of %d", at, len(r.files))
			return
		}
		f := &r.files[at]
		f.InFlight = true
		wire.Uint(c, &f.Next)
		wire.Time(c, &f.NextCtime)
	})
}

func grantFields(c *wire.Codec, g *lease.Grant) {
	wire.Uint(c, &g.Term)
	if g.Term != 0 {
		wire.Uint(c, &g.Epoch)
		wire.Slice(c, &g.Except, maxOpens, openFile)
	}
}

// answer is the reply of every method: a body, or an error and perhaps a hint of who leads.
type answer struct {
	failed bool
	kind   honeyant.Kind
	object string
	text   string
	leader honeyant.NodeID // a hint, with NotLeader; 0: none
	body   []byte
	grant  lease.Grant // granted leases, even if failed

	expired bool // with Fenced: meta.ErrExpired
}

func (a *answer) fields(c *wire.Codec) {
	c.Bool(&a.failed)
	grantFields(c, &a.grant)
	if !a.failed {
		c.View(&a.body, maxOp)
		if c.Since(feature.Patches) {
			c.Bool(&a.grant.Shared)
		}
		return
	}
	wire.Uint(c, &a.kind)
	c.String(&a.object, 1<<12)
	c.String(&a.text, 1<<12)
	wire.Uint(c, &a.leader)
	if c.Since(feature.LateChanges) {
		c.Bool(&a.expired)
	}
}

// failure makes the answer to a call that failed.
func failure(err error, hint func() (honeyant.NodeID, bool)) answer {
	a := answer{failed: true, kind: honeyant.KindOf(err), text: cut(err.Error()), expired: errors.Is(err, meta.ErrExpired)}
	var e *honeyant.Error
	if errors.As(err, &e) {
		a.object = cut(e.Object)
		if e.Err != nil {
			a.text = cut(e.Err.Error())
		} else {
			a.text = ""
		}
	}
	if a.kind == honeyant.NotLeader && hint != nil {
		if id, ok := hint(); ok {
			a.leader = id
		}
	}
	return a
}

func cut(s string) string { return s[:min(len(s), 1<<10)] }

// err returns the error in a failed answer.
func (a *answer) err(op string, node honeyant.NodeID) error {
	e := &honeyant.Error{Op: op, Kind: a.kind, Object: a.object, Node: node}
	if a.text != "" {
		e.Err = errors.New(a.text)
	}
	if a.expired {
		e.Err = meta.ErrExpired
	}
	if e.Kind == honeyant.Other {
		e.Err = fmt.Errorf("%s", a.text)
	}
	return e
}
