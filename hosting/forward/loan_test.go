package forward_test

import (
	"bytes"
	"encoding/binary"
	"io"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/honeyant/honeyant/hosting/forward"
	"github.com/honeyant/honeyant/hosting/forward/forwardtest"
	"github.com/honeyant/honeyant/internal/rpc"
)

const (
	window = 128 << 10
	trip   = 20 * time.Millisecond
	// A daemon with the least memory has so many places, and lends an eighth of their bytes.
	smallest = 256
	fund     = smallest * forward.Bytes / 8
)

// overLine runs a test with a line of so many bytes a second between n1 and n2.
func overLine(t *testing.T, rate int, test func(c *colony)) {
	withColonyOf(t, smallest, func(c *colony) {
		c.world.Delay(1, 2, trip/2)
		c.world.Delay(2, 1, trip/2)
		c.world.Limit(1, rate)
		c.world.Limit(2, rate)
		test(c)
	})
}

// count adds up what is written to it.
type count struct{ atomic.Int64 }

func (c *count) Write(p []byte) (int, error) {
	c.Add(int64(len(p)))
	return len(p), nil
}

// eachTrip returns the growth in a round trip, once that has had time to settle.
func (c *count) eachTrip() int {
	const trips = 50
	time.Sleep(15*trip + trip/3) // between two arrivals, or both ends could count one
	before := c.Load()
	time.Sleep(trips * trip)
	return int(c.Load()-before) / trips
}

func flood(to io.Writer) {
	for zeros, err := make([]byte, 16<<10), error(nil); err == nil; {
		_, err = to.Write(zeros)
	}
}

// dumper answers 'd' with endless bytes, which it counts, and 'm' with 4 MiB. It echoes the rest.
func dumper(sent *count) func(forward.Conn) {
	return func(conn forward.Conn) {
		first := make([]byte, 1)
		_, _ = conn.Read(first)
		switch first[0] {
		case 'd':
			flood(io.MultiWriter(conn, sent))
		case 'm':
			_, _ = conn.Write(make([]byte, 4<<20))
		default:
			_, _ = conn.Write(first)
		}
		echo(conn)
	}
}

func (c *colony) ask(request string) forward.Conn {
	conn := c.connect(2)
	_, err := conn.Write([]byte(request))
	c.must(err)
	return conn
}

func (c *colony) fills(got *count, rate int) {
	c.Helper()
	line, carried := rate/int(time.Second/trip), got.eachTrip()
	c.Logf("%d KiB a round trip, of %d", carried>>10, line>>10)
	if carried < line*95/100 {
		c.Error("the line is not full")
	}
}

func (c *colony) dumpFills(rate int) {
	c.Helper()
	var got count
	go io.Copy(&got, c.ask("d"))
	c.fills(&got, rate)
}

const fast = 20e6 // bytes a second; memnet carries little more at this distance

func TestADumpAndARestoreFillTheLine(t *testing.T) {
	overLine(t, fast, func(c *colony) {
		c.run(1, dumper(new(count)))
		c.dumpFills(fast)
	})
	overLine(t, fast, func(c *colony) {
		var got count
		c.run(1, func(conn forward.Conn) { _, _ = io.Copy(&got, conn) })
		go flood(c.connect(2))
		c.fills(&got, fast)
	})
}

// Only the window limits the queue here, as in a socket with a large buffer.
func TestADumpOnASlowLineBorrowsNothing(t *testing.T) {
	const slow = 1.5e6
	overLine(t, slow, func(c *colony) {
		var sent, got count
		c.run(1, dumper(&sent))
		go io.Copy(&got, c.ask("d"))
		c.fills(&got, slow)
		for range 100 {
			time.Sleep(7 * trip)
			if queued := sent.Load() - got.Load(); queued > window+forwardtest.Buffer {
				t.Fatalf("%d bytes are in front of a query", queued)
			}
		}
	})
}

func TestAQueryBesideADumpTakesOneMoreRoundTrip(t *testing.T) {
	const rate = 5e6 // so that the loan bounds the queue, and not memnet
	overLine(t, rate, func(c *colony) {
		c.run(1, dumper(new(count)))
		conn := c.echoes(c.connect(2))
		c.dumpFills(rate)
		for range 100 {
			began := time.Now()
			c.echoes(conn)
			if took := time.Since(began); took > 2*trip+trip/4 {
				t.Fatalf("it takes %s", took)
			}
		}
	})
}

func TestStalledDumpsStayWithinTheFundAndDelayNobody(t *testing.T) {
	const dumps = 60
	overLine(t, fast, func(c *colony) {
		var sent, got count
		c.run(1, dumper(&sent))
		var stalled []forward.Conn
		for range dumps {
			conn := c.ask("d")
			_, err := io.CopyN(&got, conn, 2<<20)
			c.must(err)
			stalled = append(stalled, conn)
			time.Sleep(5 * trip)
		}
		lent := sent.Load() - got.Load() - dumps*(window+2*forwardtest.Buffer)
		if lent > fund || lent < fund/2 {
			t.Errorf("about %d bytes are lent, of %d", lent, fund)
		}
		conn, began := c.echoes(c.connect(2)), time.Now()
		c.echoes(conn)
		if took := time.Since(began); took > trip+trip/10 {
			t.Errorf("a query takes %s", took)
		}
		for range smallest - dumps - 1 {
			c.echoes(c.connect(2))
		}
		for _, conn := range stalled {
			conn.Close()
		}
		time.Sleep(10 * time.Second)
		c.dumpFills(fast)
	})
}

func TestIdleConnectionsKeepNoLoan(t *testing.T) {
	overLine(t, fast, func(c *colony) {
		c.run(1, dumper(new(count)))
		var pool []forward.Conn
		for range 30 {
			conn := c.ask("m")
			_, err := io.CopyN(io.Discard, conn, 4<<20)
			c.must(err)
			pool = append(pool, conn)
		}
		time.Sleep(time.Second)
		c.dumpFills(fast)
		for _, conn := range pool {
			c.echoes(conn)
		}
	})
}

func TestBytesArriveWhileLoansGrowAndShrink(t *testing.T) {
	overLine(t, fast, func(c *colony) {
		c.run(1, echo)
		var all sync.WaitGroup
		for i := range 3 {
			source := rand.NewChaCha8([32]byte{byte(i)})
			sent := make([]byte, 24<<20)
			source.Read(sent)
			inFits := func(to io.Writer, from io.Reader, seed int) {
				chance := rand.New(rand.NewPCG(uint64(seed), 0))
				for err := error(nil); err == nil; {
					_, err = io.CopyN(to, from, chance.Int64N(3<<20))
					time.Sleep(time.Duration(chance.IntN(900)) * time.Millisecond)
				}
			}
			conn := c.connect(2)
			all.Go(func() {
				inFits(conn, bytes.NewReader(sent), i)
				conn.CloseWrite()
			})
			all.Go(func() {
				var got bytes.Buffer
				inFits(&got, conn, 10+i)
				if !bytes.Equal(got.Bytes(), sent) {
					c.Errorf("connection %d: %d of %d bytes", i, got.Len(), len(sent))
				}
			})
		}
		all.Wait()
	})
}

func TestTheEndOfAnAnswerWaitsForItsReader(t *testing.T) {
	withColony(t, func(c *colony) {
		c.run(1, func(conn forward.Conn) { _, _ = conn.Write(make([]byte, window)) })
		conn := c.connect(2)
		c.must(conn.CloseWrite())
		time.Sleep(5 * time.Minute) // the stream is over at the owner
		if got, err := io.ReadAll(conn); len(got) != window || err != nil {
			t.Errorf("%d bytes, %v", len(got), err)
		}
	})
}

func frameOf(kind byte, stream uint32, payload []byte) []byte {
	header := binary.BigEndian.AppendUint16([]byte{kind, 0}, uint16(len(payload)))
	return append(binary.BigEndian.AppendUint32(header, stream), payload...)
}

// asRelease6 speaks the frames of 0.6.0 for one stream, and fails where that would end the link.
// It sends and takes all that it may.
func (c *colony) asRelease6(link net.Conn, got *count) {
	credit, zeros := window, make([]byte, 8<<10)
	for header := make([]byte, 8); ; {
		if _, err := io.ReadFull(link, header); err != nil {
			return
		}
		stream, payload := binary.BigEndian.Uint32(header[4:]), make([]byte, binary.BigEndian.Uint16(header[2:]))
		if _, err := io.ReadFull(link, payload); err != nil {
			return
		}
		var answer []byte
		switch header[0] {
		case 1, 6, 7:
			continue
		case 2:
			answer = frameOf(3, stream, nil)
		case 3:
		case 4:
			got.Add(int64(len(payload)))
			answer = frameOf(5, stream, binary.BigEndian.AppendUint32(nil, uint32(len(payload))))
		case 5:
			credit += int(binary.BigEndian.Uint32(payload))
		default:
			c.Errorf("a frame of kind %d", header[0])
		}
		if credit > window {
			c.Errorf("a credit of %d bytes", credit)
		}
		for ; credit >= len(zeros); credit -= len(zeros) {
			answer = append(answer, frameOf(4, stream, zeros)...)
		}
		_, _ = link.Write(answer) // the next read fails too
	}
}

func TestRelease6IsServedAsBefore(t *testing.T) {
	for _, role := range []string{"origin", "owner"} {
		withColonyOf(t, smallest, func(c *colony) {
			old, got := c.world.Node(4, "n4"), new(count)
			c.world.Delay(1, 4, trip/2)
			c.world.Delay(4, 1, trip/2)
			var link rpc.Conn
			var err error
			if role == "origin" {
				c.run(1, echo)
				link, err = old.Dial(c.Context(), "n1", 1, rpc.ProtoForward)
				c.must(err)
				_, err = link.Write(frameOf(2, 1, []byte("\x0c\xea/db")))
			} else {
				c.owner.Store(4)
				port := old.Listen(rpc.ProtoForward)
				go echo(c.connect(1))
				link, err = port.Accept()
			}
			c.must(err)
			defer link.Close()
			go c.asRelease6(link, got)
			time.Sleep(7 * time.Second)
			if carried := got.eachTrip(); carried < window/2 || carried > window {
				t.Errorf("as the %s, it gets %d bytes a round trip", role, carried)
			}
		})
	}
}
