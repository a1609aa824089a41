package handover_test

import (
	"reflect"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/filesystem/handover"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/filelock"
	"github.com/honeyant/honeyant/meta/metaclient"
)

func newLedger(t *testing.T) *handover.Ledger {
	l, err := handover.NewLedger()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	return l
}

// A call that failed may run again under the next daemon. Its latest record counts, even if that is
// its change.
func TestACallIsDoneWithItsChange(t *testing.T) {
	l := newLedger(t)
	w, failed := handover.To(l), handover.Request{Number: 9, State: handover.RequestFailed}
	ring := w.Ring(handover.Requests{})
	ring.Add(failed)
	w.Change(&handover.Change{Seq: 1, Request: 9, JournalRecord: meta.JournalRecord{Ino: 5, Op: &meta.Make{}}})
	if got := handover.LoadRequests(l).ByNumber[9]; got != (handover.Request{Number: 9, Value: 5}) {
		t.Errorf("after its change: %+v", got)
	}
	ring.Add(failed)
	if got := handover.LoadRequests(l).ByNumber[9]; got != failed {
		t.Errorf("after the loss of its change: %+v", got)
	}
}

// The kinds and values are those of doc/format/ledger.md. Other versions rely on them.
func TestRecordsKeepTheirBytes(t *testing.T) {
	l := newLedger(t)
	w, m := handover.To(l), handover.ToMount(l, 3)
	mount := handover.Mount{Path: "/m", Init: []byte{9}, Capabilities: 1, MaxWrite: 2, Generation: 3, Salt: 5}
	file := handover.File{Ino: 7, Flags: handover.FileRead | handover.FileUsers, Owners: []uint64{5}, Request: 9, Opener: 1, Locker: 2}
	locks := filelock.List{{Kind: filelock.Posix, Write: true, Session: 2, Owner: 3, PID: 4, Start: 5, End: 6}}
	flush := handover.Flush{First: 2, Changes: 1, Sent: metaclient.Sent{Slot: 3, Seq: 4}}
	request := handover.Request{Number: 9, State: handover.RequestSent, Value: 4, Slot: 3, Code: 2}
	m.Mount(&mount)
	m.File(1, &file)
	m.Dir(1, 8)
	l.Set(handover.LedgerKey{Kind: 16}, []byte{2, 1, 3})
	w.Locks(7, locks)
	w.Change(&handover.Change{Seq: 2, Request: 9, JournalRecord: meta.JournalRecord{Ino: 7, Closed: true}})
	w.Base(7, 4)
	w.Flush(flush)
	w.Done(1)
	w.Ring(handover.Requests{}).Add(request)
	w.Content(7, handover.Content{Size: 5})
	w.Loss(7, true)
	for key, want := range map[handover.LedgerKey]string{
		{Kind: 1, Of: 3}:        "\x02/m\x01\x09\x01\x02\x03\x05\x00\x00\x00\x00\x00",
		{Kind: 2, Of: 3, ID: 1}: "\x07\x81\x04\x01\x05\x09\x01\x02",
		{Kind: 3, Of: 3, ID: 1}: "\x08",
		{Kind: 17, ID: 7}:       "\x01\x01\x01\x02\x03\x04\x05\x06",
		{Kind: 18, ID: 2}:       "\x00\x00\x07\x01\x00\x00\x09",
		{Kind: 19, ID: 7}:       "\x04",
		{Kind: 20}:              "\x02\x01\x03\x04",
		{Kind: 21}:              "\x01",
		{Kind: 22, ID: 1}:       "\x09\x01\x04\x03\x02",
		{Kind: 23, ID: 7}:       "\x00\x00\x05",
		{Kind: 24, ID: 7}:       "",
	} {
		if got, ok := l.Get(key); !ok || string(got) != want {
			t.Errorf("%+v: %q, %v; want %q", key, got, ok, want)
		}
	}
	s := handover.Load(l, nil, 3)
	for _, pair := range [][2]any{
		{s.Mounts[3], &handover.MountState{Mount: &mount, Files: map[uint64]*handover.File{1: &file}, Dirs: map[uint64]honeyant.Ino{1: 8}}},
		{s.Session, metaclient.Saved{ID: 2, Incarnation: 1, Generation: 3}},
		{s.Locks.ByFile[7], locks},
		{s.Journal.Done, uint64(1)},
		{s.Journal.Base[7], uint64(4)},
		{s.Journal.Flush, flush},
		{s.Requests.ByNumber[9], request},
		{s.Content[7], handover.Content{Size: 5}},
		{s.Losses, []honeyant.Ino{7}},
	} {
		if !reflect.DeepEqual(pair[0], pair[1]) {
			t.Errorf("loaded %+v, want %+v", pair[0], pair[1])
		}
	}
}
