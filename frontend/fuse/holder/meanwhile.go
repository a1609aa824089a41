package holder

import (
	"context"
	"errors"
	"maps"
	"os"
	"strings"
)

// KeptPrefix begins the names of descriptors that do not belong to the mounts.
const KeptPrefix = "kept:"

// ErrLetGo is why Options.Meanwhile ends if no daemon takes over.
var ErrLetGo = errors.New("the holder lets go")

// ofMounts returns all that is not under KeptPrefix.
func (c *custody) ofMounts() map[string]held {
	all := maps.Clone(c.held)
	maps.DeleteFunc(all, func(name string, _ held) bool { return strings.HasPrefix(name, KeptPrefix) })
	return all
}

// lend starts Options.Meanwhile, unless it runs.
func (c *custody) lend() {
	if c.o.Meanwhile == nil || c.giveBack != nil {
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
	c.giveBack = func(why error) {
		cancel(why)
		<-done
		for name, file := range kept {
			c.held[KeptPrefix+name] = held{file: file}
		}
	}
}

func (c *custody) empty() bool { return len(c.held) == 0 && c.giveBack == nil }

// reclaim undoes lend.
func (c *custody) reclaim(why error) {
	if c.giveBack != nil {
		c.giveBack(why)
		c.giveBack = nil
	}
}
