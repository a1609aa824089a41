package holder

import (
	"errors"
	"fmt"
	"io"
	"os"
	"time"
)

// Extend makes the holder wait another Patience for Serve. It is for a daemon that is still taking
// the mounts over, and making progress. After Serve it does nothing.
//
// No message says that, since it must work with the holders of all versions. They start their time
// anew when a daemon has served and is gone. So the daemon serves, hangs up, and comes back.
func (c *Client) Extend() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed || c.spare.serve != nil {
		return nil
	}
	next, err := dial(c.dir)
	if err != nil {
		return err
	}
	if _, err := exchange(c.conn, message{Do: doServe, Outlive: true}, nil, nil); err != nil {
		return errors.Join(err, next.Close())
	}
	// The holder closes its end just before it starts the time, and takes no message in between.
	hungUp := errors.Join(c.conn.CloseWrite(), c.conn.SetReadDeadline(time.Now().Add(answerDeadline)))
	if _, err := c.conn.Read(make([]byte, 1)); err != io.EOF {
		hungUp = errors.Join(hungUp, fmt.Errorf("the holder does not hang up: %v", err))
	}
	_ = c.conn.Close() // nothing is buffered
	if c.conn = next; c.spare.begin != nil {
		c.watch()
	}
	_, err = exchange(next, message{Do: doTake}, nil, func(_ message, file *os.File) {
		_ = file.Close() // the daemon has its copy
	})
	return errors.Join(hungUp, err)
}
