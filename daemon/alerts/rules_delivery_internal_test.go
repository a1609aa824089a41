package alerts

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestStatusNamesAChannelThatFails(t *testing.T) {
	w, now := NewWatcher(Options{}), time.Now()
	post := &Post{}
	w.state = &State{Posts: map[string]*Post{"ntfy": post}}
	for _, err := range []error{errors.New("secret.example refuses"), nil} {
		post.book(now, err)
		w.publish(&Snapshot{Now: now}, &Settings{}, Ways{})
		found := w.Now(&Snapshot{Now: now})
		i := slices.IndexFunc(found, func(f Finding) bool { return f.Key == "undelivered/ntfy" })
		if (i >= 0) != (err != nil) || i >= 0 && strings.Contains(found[i].Text(), "secret") {
			t.Errorf("after %v: %+v", err, found)
		}
	}
}
