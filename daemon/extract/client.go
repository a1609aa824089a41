package extract

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/internal/syncx"
)

// readsAtOnce bounds the memory that a command takes in the daemon.
const readsAtOnce = 3

var errCutOff = honeyant.E("", honeyant.Unavailable, "", errors.New("the daemon's answer broke off"))

// FromDaemon gets a point from this machine's Server. Its records can be read once, while ctx
// lasts.
func FromDaemon(ctx context.Context, c *api.Client, req Request) (*Point, error) {
	r := &daemonReader{client: c, lines: make(chan line), reading: syncx.New(readsAtOnce)}
	go r.receive(ctx, req)
	first, ok := <-r.lines
	if !ok {
		return nil, r.failure
	}
	r.place = first.Place
	return &Point{Head: first.Head, Records: r.records, Chunks: r.read}, nil
}

type daemonReader struct {
	client  *api.Client
	lines   chan line
	failure error // why lines was closed
	place   honeyant.FarPlace
	reading syncx.Turn
}

func (r *daemonReader) receive(ctx context.Context, req Request) {
	defer close(r.lines)
	err := r.client.Stream(ctx, pointPath, req, func(text []byte) error {
		var l line
		if json.Unmarshal(text, &l) != nil {
			return errCutOff
		}
		if l.Error != nil {
			return l.Error
		}
		select {
		case r.lines <- l:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	})
	r.failure = cmp.Or[error](err, errCutOff)
}

func (r *daemonReader) records(each func(key, value []byte) error) error {
	for l := range r.lines {
		for _, pair := range l.Records {
			if err := each(pair[0], pair[1]); err != nil {
				return err
			}
		}
		if l.End {
			return nil
		}
	}
	return r.failure
}

func (r *daemonReader) read(ctx context.Context, ref honeyant.ChunkRef, p []byte, off uint32) error {
	if err := r.reading.Take(ctx); err != nil {
		return err
	}
	defer r.reading.Give()
	var data []byte
	req := chunkRequest{Place: r.place, Ref: ref, Offset: off, Length: uint32(len(p))}
	if err := chunkMethod.Call(ctx, r.client.Call, req, &data); err != nil {
		return err
	}
	if copy(p, data) < len(p) {
		return errCutOff
	}
	return nil
}
