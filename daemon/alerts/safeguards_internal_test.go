package alerts

import (
	"testing"
	"time"
)

func TestEndlessRemovalsMakeFewMessages(t *testing.T) {
	st, began := &State{}, time.Now()
	var sent []time.Time
	for now := began; now.Sub(began) < day; now = now.Add(lookEvery) {
		if st.safeguardsDue(now) {
			st.post([]Message{safeguardMessage(now, []SafeguardRemoval{{Text: "n4 did it"}})}, nil)
			sent = append(sent, now)
		}
	}
	if len(sent) < 24*4 {
		t.Errorf("%d messages in a day", len(sent))
	}
	for i := 1; i < len(sent); i++ {
		if gap := sent[i].Sub(sent[i-1]); gap < time.Minute || gap > 15*time.Minute {
			t.Errorf("message %d comes after %v", i, gap)
		}
		if i >= 7 && sent[i].Sub(sent[i-7]) < time.Hour {
			t.Errorf("message %d is the eighth within an hour", i)
		}
	}
}
