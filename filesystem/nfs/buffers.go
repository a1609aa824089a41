package nfs

import (
	"context"
	"sync"

	"golang.org/x/sync/semaphore"
)

const (
	maxIO     = 1 << 20 // bytes of one READ or WRITE
	overhead  = 8 << 10 // what a record may have besides
	maxRecord = maxIO + overhead
)

var (
	bufferSizes = [...]int{1 << 10, overhead, 32<<10 + overhead, 128<<10 + overhead, 512<<10 + overhead, maxRecord}
	bufferPools [len(bufferSizes)]sync.Pool
)

// bufferMemory returns the budget of requests, and that of replies. Half of the memory is for
// tables.
func (o *Options) bufferMemory() int64 { return o.Memory/4 + 4*overhead }

// connMemory is one connection's part of each budget. A client that stalls leaves room for others.
func (o *Options) connMemory() int64 { return o.bufferMemory() * 2 / 3 }

// offeredIO returns the size of reads and writes that lets a connection have two in flight. All
// nodes accept maxIO, since a client may come from one with more memory.
func (s *Server) offeredIO() uint64 {
	if s.o.connMemory() < 2*maxRecord {
		return maxIO / 2
	}
	return maxIO
}

// budget bounds the bytes of buffers in use. A buffer counts against all of its semaphores.
type budget []*semaphore.Weighted

type buffer struct {
	b     []byte
	class int
	from  budget
}

// take waits for a buffer of at least n bytes, which is at most maxRecord.
func (b budget) take(ctx context.Context, n int) (*buffer, error) {
	class := 0
	for bufferSizes[class] < n {
		class++
	}
	for i, sem := range b {
		if err := sem.Acquire(ctx, int64(bufferSizes[class])); err != nil {
			b[:i].give(bufferSizes[class])
			return nil, err
		}
	}
	buf, ok := bufferPools[class].Get().(*buffer)
	if !ok {
		buf = &buffer{b: make([]byte, bufferSizes[class]), class: class}
	}
	buf.from = b
	return buf, nil
}

func (b budget) give(n int) {
	for _, sem := range b {
		sem.Release(int64(n))
	}
}

// free returns the buffer, which may be nil.
func (buf *buffer) free() {
	if buf != nil {
		from, n := buf.from, len(buf.b)
		bufferPools[buf.class].Put(buf)
		from.give(n)
	}
}
