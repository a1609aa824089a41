package holder

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/honeyant/honeyant/internal/host/proc"
)

// answerDeadline limits the wait for the holder's reply. The holder depends on no other process.
const answerDeadline = 5 * time.Second

// Client is the daemon's connection to the holder. It is safe for concurrent use.
type Client struct {
	dir string

	mu     sync.Mutex // serializes requests, and guards the fields below
	conn   *net.UnixConn
	closed bool
	spare  *spare
}

// Held is a descriptor that the holder keeps open.
type Held struct {
	Name       string
	Connection uint32 // of a mount, else 0
	File       *os.File
}

// Left is what a new daemon receives from the holder.
type Left struct {
	Held    []Held
	Away    time.Duration // time since a daemon last served it
	Orderly bool          // the last daemon has called Leave
	Answers bool          // the holder serves what is under KeptPrefix between daemons
}

// ErrKilled means that the holder was killed in a wait for a mount, and cannot exit until that
// connection is aborted.
var ErrKilled = errors.New("the holder was killed")

// Connect connects to the holder of dir, and receives copies of its descriptors.
func Connect(dir string) (c *Client, left Left, err error) {
	conn, err := dial(dir)
	if err != nil {
		return nil, left, err
	}
	c = &Client{dir: dir, conn: conn, spare: &spare{held: map[string]copied{}}}
	defer func() {
		if err != nil {
			for _, h := range left.Held {
				_ = h.File.Close() // nothing is buffered
			}
			err = errors.Join(err, c.Close())
		}
	}()
	last, err := c.ask(message{Do: doTake}, nil, func(m message, file *os.File) {
		if file != nil {
			left.Held = append(left.Held, Held{m.Name, m.Connection, file})
			c.spare.add(m, file)
		}
	})
	if err != nil && c.killed() {
		return c, left, ErrKilled
	}
	left.Away, left.Orderly, left.Answers = time.Duration(last.AwayMS)*time.Millisecond, last.Left, last.Answers
	return c, left, err
}

// killed reports whether the holder is known to have begun its exit.
func (c *Client) killed() bool {
	pid := c.pid()
	if pid == 0 {
		return false
	}
	zombie := strings.HasPrefix(proc.Of(pid).Status().Text("State"), "Z")
	return zombie || proc.Dying(uint32(pid))
}

// Start calls begin to launch a holder for dir, and connects to it.
func Start(ctx context.Context, dir string, begin func(context.Context) error) (*Client, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*answerDeadline)
	defer cancel()
	if err := begin(ctx); err != nil {
		return nil, err
	}
	for {
		c, _, err := Connect(dir)
		if err == nil {
			return c, nil
		}
		select {
		case <-ctx.Done():
			return nil, errors.Join(errors.New("the holder does not answer"), err)
		case <-time.After(10 * time.Millisecond):
		}
	}
}

// Hold gives the holder a copy of a descriptor. connection is the mount's number, or 0 for other
// descriptors.
func (c *Client) Hold(name string, connection uint32, file *os.File) error {
	_, err := c.ask(message{Do: doHold, Name: name, Connection: connection}, file, nil)
	return err
}

// Drop makes the holder close a descriptor.
func (c *Client) Drop(name string) error {
	_, err := c.ask(message{Do: doDrop, Name: name}, nil, nil)
	return err
}

// Serve tells the holder that this daemon serves the mounts, which stops its timeout. outlive means
// that the mounts can also be resumed if this daemon is killed without calling Leave.
func (c *Client) Serve(outlive bool) error {
	_, err := c.ask(message{Do: doServe, Outlive: outlive}, nil, nil)
	return err
}

// Away starts Options.Meanwhile before this daemon has exited.
func (c *Client) Away() error {
	_, err := c.ask(message{Do: doAway}, nil, nil)
	return err
}

// Leave tells the holder that this daemon is exiting and that another will follow.
func (c *Client) Leave() error {
	_, err := c.ask(message{Do: doLeave}, nil, nil)
	return err
}

// End tells the holder to release everything, and closes the Client.
func (c *Client) End() error {
	_, err := c.ask(message{Do: doEnd}, nil, nil)
	return errors.Join(err, c.Close())
}

// Close closes the connection, as the exit of the process would.
func (c *Client) Close() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closed = true
	c.spare.close()
	return c.conn.Close()
}

// ask sends a request and returns its final reply. It passes any earlier replies to each.
func (c *Client) ask(m message, file *os.File, each func(message, *os.File)) (last message, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if m.Do != doEnd {
		if err := c.replaceDead(); err != nil {
			return last, err
		}
	}
	if last, err = exchange(c.conn, m, file, each); err == nil {
		c.spare.note(m, file)
	}
	return last, err
}

func exchange(conn *net.UnixConn, m message, file *os.File, each func(message, *os.File)) (last message, err error) {
	if err := send(conn, m, file); err != nil {
		return last, fmt.Errorf("the holder: %w", err)
	}
	for {
		if err := conn.SetReadDeadline(time.Now().Add(answerDeadline)); err != nil {
			return last, err
		}
		answer, with, err := receive(conn)
		switch {
		case err != nil:
			return last, fmt.Errorf("the holder: %w", err)
		case answer.Do == isHeld && each != nil:
			each(answer, with)
		case answer.Error != "":
			return answer, fmt.Errorf("the holder: %s", answer.Error)
		default:
			return answer, nil
		}
	}
}
