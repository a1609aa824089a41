package holder

import (
	"context"
	"errors"
	"maps"
	"os"
	"strings"
)

// Between two daemons nobody would answer on the sockets that the holder keeps, such as that of the
// Docker driver. So the holder runs an interim server, Options.Meanwhile. Each kept descriptor is
// either in custody.held or with that server, never in both.

// KeptPrefix begins the names of descriptors that do not belong to the mounts.
const KeptPrefix = "kept:"

// ErrLetGo means that no daemon takes over, so the holder gives up its descriptors. It is then the
// cause of the context that Options.Meanwhile got.
var ErrLetGo = errors.New("the holder lets go")

// ofMounts returns all that is not under KeptPrefix.
func (c *custody) ofMounts() map[string]held {
	all := maps.Clone(c.held)
	maps.DeleteFunc(all, func(name string, _ held) bool { return strings.HasPrefix(name, KeptPrefix) })
	return all
}

// startInterim passes the kept descriptors to Options.Meanwhile, unless that runs already.
func (c *custody) startInterim() {
	if c.o.Meanwhile == nil || c.endInterim != nil {
		return
	}
	kept := map[string]*os.File{}
	for name, h := range c.held {
		if short, ok := strings.CutPrefix(name, KeptPrefix); ok {
			kept[short] = h.file
			delete(c.held, name)
		}
	}
	if len(kept) == 0 {
		return
	}
	ctx, cancel := context.WithCancelCause(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		c.o.Meanwhile(ctx, kept)
	}()
	c.endInterim = func(why error) {
		cancel(why)
		<-done
		for name, file := range kept {
			c.held[KeptPrefix+name] = held{file: file}
		}
	}
}

func (c *custody) empty() bool { return len(c.held) == 0 && c.endInterim == nil }

// stopInterim ends Options.Meanwhile, waits for it, and takes the kept descriptors back.
func (c *custody) stopInterim(why error) {
	if c.endInterim != nil {
		c.endInterim(why)
		c.endInterim = nil
	}
}
