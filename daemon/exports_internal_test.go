package daemon

import (
	"context"
	"errors"
	"os"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/vfs"
	"github.com/honeyant/honeyant/meta/filelock"
)

// The ledger has the locks of the last daemon. Only the NFS server can release those of a client
// that never comes back, so it must learn of them.
func TestAnNFSServerReleasesTheLocksThatNoClientReclaims(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root's daemon keeps a ledger")
	}
	ctx := t.Context()
	n, _ := foundedWith(t, Options{Hold: func(context.Context, string) error { return errors.New("the ledger is enough") }})
	v, err := n.Volume(ctx)
	if err != nil {
		t.Fatal(err)
	}
	file, err := v.Make(ctx, vfs.NewNode{Parent: honeyant.RootIno, Name: "f", Mode: honeyant.ModeFile | 0o644})
	if err != nil {
		t.Fatal(err)
	}
	ofClient := filelock.Lock{Kind: filelock.Posix, Write: true, Owner: 1, PID: filelock.ClientPID}
	ofProgram := filelock.Lock{Kind: filelock.Posix, Write: true, Owner: 2, PID: 100, Start: 1, End: 1}
	if err := errors.Join(v.SetLock(ctx, file.Ino, ofClient, false), v.SetLock(ctx, file.Ino, ofProgram, false)); err != nil {
		t.Fatal(err)
	}

	server, err := n.newNFSServer(ctx, v)
	if err != nil {
		t.Fatal(err)
	}
	server.Close() // the grace period is over by then
	for l, want := range map[filelock.Lock]bool{ofClient: true, ofProgram: false} {
		l.Owner = 3
		if free, _, err := v.GetLock(ctx, file.Ino, l); err != nil || free != want {
			t.Errorf("byte %d is free: %t, %v; want %t", l.Start, free, err, want)
		}
	}
}
