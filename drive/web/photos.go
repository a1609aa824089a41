// This file serves a thumbnail, but only after the visitor's own view has opened its picture.

package web

import (
	"syscall"

	"github.com/honeyant/honeyant/drive/thumbnails"
)

var photoCalls = callTable{
	"GET thumbnail": (*call).thumbnail,
	"GET preview":   (*call).thumbnail,
	"GET search":    (*call).search,
}

func (c *call) thumbnail() error {
	f, err := c.root.OpenFile(c.name, syscall.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	return thumbnails.StoreOf(c.Colony, c.root.Name()).Serve(c.w, c.r, c.Work, f)
}
