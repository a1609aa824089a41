package sftp

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/api/door"
	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/drive/served"
	"github.com/honeyant/honeyant/provision/localcluster"
)

// keeper is a session on a colony's mount.
type keeper struct {
	*testing.T
	machine *localcluster.Machine
	top     string
	s       *session
}

func TestVersionsOnAMount(t *testing.T) {
	if testing.Short() {
		t.Skip("needs a colony: make suite NAME=mounts")
	}
	m := localcluster.Start(t, localcluster.Options{Machines: 1}).Machines[0]
	k := &keeper{T: t, machine: m, top: m.Mount + "/files"}
	must(0, os.Mkdir(k.top, 0o755))
	k.connect()
	k.shareVersionsOfPatches()
	k.discardCopies()
	k.surviveCrashes()
}

func (k *keeper) connect() {
	server := New(nil, nil, newKey(), slog.New(slog.DiscardHandler))
	server.dir = served.New(k.top)
	k.s = &session{Server: server, files: map[string]*file{}, request: packet(typeWrite, nil)}
}

func (k *keeper) save(name, text string) {
	f, dir := must(os.Create(k.top+"/"+name)), must(os.Open(k.top))
	must(f.WriteString(text))
	must(0, errors.Join(f.Sync(), dir.Sync(), f.Close(), dir.Close()))
}

// patch overwrites the first byte, in one opening.
func (k *keeper) patch(name string, flags int) error {
	f, err := k.s.open(name, os.O_WRONLY|flags)
	if err != nil {
		return err
	}
	_, err = f.WriteAt([]byte("n"), 0)
	return errors.Join(err, f.Close())
}

// wantVersions waits until the trash has so many versions of a name, and checks their size.
func (k *keeper) wantVersions(name string, count, size int) {
	k.Helper()
	var entries []door.Entry
	k.machine.Colony.Until(30*time.Second, "versions of "+name, func() bool {
		entries, _, _ = must(door.OpenTrash(k.top)).List(k.Context(), name, 100)
		return len(entries) >= count
	})
	for _, e := range entries {
		if len(entries) != count || e.Name != name || e.Size != int64(size) {
			k.Fatalf("want %d versions of %d bytes, got %+v", count, size, entries)
		}
	}
}

func (k *keeper) shareVersionsOfPatches() {
	k.save("large", strings.Repeat("x", largeFile))
	for range 5 {
		must(0, k.patch("large", 0))
	}
	k.wantVersions("large", 1, largeFile)

	k.save("large", strings.Repeat("y", largeFile)) // somebody else's change
	must(0, k.patch("large", 0))
	k.wantVersions("large", 2, largeFile)

	k.s.patched[0].kept = time.Now().Add(-patchesFor)
	must(0, k.patch("large", 0))
	k.wantVersions("large", 3, largeFile)

	upload := must(k.s.open("large", os.O_WRONLY))
	must(upload.WriteAt(make([]byte, mostPatched), 0))
	must(0, errors.Join(upload.Close(), k.patch("large", 0)))
	k.wantVersions("large", 4, largeFile)

	must(0, k.patch("large", os.O_TRUNC))
	k.wantVersions("large", 5, largeFile)
}

func (k *keeper) discardCopies() {
	prefix := access.KeptPrefix()
	must(0, os.Mkdir(k.top+"/"+prefix, 0o700))
	k.save(prefix+"/left", "half")
	k.save(prefix+"left", "half")
	must(0, k.s.at("/", func(root *access.View, _ string) error {
		return errors.Join(root.Staging().DiscardKept(prefix), root.Staging().DiscardKept(prefix+"left"))
	}))
	if names := must(os.ReadDir(k.top)); len(names) != 1 {
		k.Errorf("the folder has %v", names)
	}
	k.save("left", "whole")
	must(0, k.patch("left", 0))
	k.wantVersions("left", 1, len("whole"))
}

// surviveCrashes kills the daemon after each step, and at last after the answer.
func (k *keeper) surviveCrashes() {
	defer func() { afterStep = func() {} }()
	old := strings.Repeat("x", 1<<20)
	for step, crashed := 1, true; crashed; step++ {
		name, left := fmt.Sprint("crash", step), step
		k.save(name, old)
		afterStep = func() {
			if left--; left == 0 {
				k.machine.Kill()
			}
		}
		err := k.patch(name, os.O_TRUNC)
		if crashed = left <= 0; crashed != (err != nil) {
			k.Fatalf("step %d: %v", step, err)
		}
		want := old
		if !crashed {
			want = "n"
			k.machine.Kill()
		}
		k.machine.Start()
		k.machine.AwaitMount()
		k.connect()
		if got := string(must(os.ReadFile(k.top + "/" + name))); got != want {
			k.Errorf("step %d: the file has %d bytes, want %d", step, len(got), len(want))
		}
		if !crashed {
			k.wantVersions(name, 1, len(old))
		}
	}
}
