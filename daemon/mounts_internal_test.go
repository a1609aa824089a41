package daemon

import (
	"errors"
	"path/filepath"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon/mounts"
	"github.com/honeyant/honeyant/internal/config"
)

func TestMountCommandsRefuseWithoutAColony(t *testing.T) {
	top := t.TempDir()
	c := mountCommands{mounts.New(t.Context(), mounts.Options{Dir: filepath.Join(top, "node"), Config: &config.Config{}, Log: discard})}
	for req, want := range map[MountRequest]honeyant.Kind{
		{Path: "relative"}:              honeyant.Invalid,
		{Path: top}:                     honeyant.Invalid, // it would hide the node's directory
		{Path: "/mnt", Volume: "other"}: honeyant.NotExist,
	} {
		if _, err := c.add(t.Context(), req); !errors.Is(err, want) {
			t.Errorf("%+v: %v, want %v", req, err, want)
		}
	}
	if all, err := c.list(t.Context(), api.None{}); err != nil || len(all.Mounted)+len(all.Missing) != 0 {
		t.Errorf("the list has %+v, %v", all, err)
	}
}
