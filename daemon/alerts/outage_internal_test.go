package alerts

import (
	"testing"
	"time"
)

func TestAnOutageIsToldAfterwards(t *testing.T) {
	now := time.Now()
	for saved, want := range map[time.Time]int{{}: 0, now.Add(-saveEvery - 2*lookEvery): 0, now.Add(-time.Hour): 1} {
		if got := (&State{Saved: saved}).pastOutage(now); len(got) != want {
			t.Errorf("saved at %v: %v", saved, got)
		}
	}
}

func TestMessagesShowHiddenCharacters(t *testing.T) {
	a := Alert{Title: "a\u202eb\nc"}
	if got := a.tell(Begins, time.Now()).Title; got != `a\u202eb\nc` {
		t.Errorf("%q", got)
	}
}
