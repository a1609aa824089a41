package cluster

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/honeyant/honeyant/rpc/wire"
)

func TestOnlyAMemberCanSayThatItIsLocked(t *testing.T) {
	var ids [2]*Identity
	var notices [2][]byte
	for i := range ids {
		var err error
		if ids[i], err = Init(filepath.Join(t.TempDir(), "identity")); err == nil {
			err = ids[i].PrepareNotice()
		}
		if err == nil {
			notices[i], err = os.ReadFile(filepath.Join(ids[i].dir, fileNotice))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	own := ids[0]
	if got := own.noticeFrom(notices[0]); got != own.self {
		t.Errorf("its own notice is from %v", got)
	}
	if wire.Receive(notices[0], new(joinRequest).fields) == nil {
		t.Error("an older member would take it for a join")
	}
	unsigned := &notice{Certificate: own.cert.Load().Leaf.Raw}
	for name, raw := range map[string][]byte{
		"of another colony": notices[1], "cut short": notices[0][:len(notices[0])-1], "empty": nil,
		"without a signature": append([]byte(noticeMagic), wire.First.Marshal(unsigned.fields)...),
	} {
		if got := own.noticeFrom(raw); got != 0 {
			t.Errorf("a notice %s is from %v", name, got)
		}
	}
}
