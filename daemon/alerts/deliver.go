package alerts

import (
	"context"
	"sync"
	"time"
)

// delivery is how an attempt on a way ended.
type delivery struct {
	way, address string
	sent         []Message // that arrived
	err          error
}

// deliver sends what waits on each way that is due, and reports whether there is anything new to
// keep. It waits for the answers for sendDeadline at most; what takes longer, as mail may, is
// booked by a later call.
func (w *Watcher) deliver(ctx context.Context, ways Ways) (changed bool) {
	st, now := w.state, time.Now()
	if st.Posts == nil {
		st.Posts = map[string]*Post{}
	}
	for _, name := range WayNames() {
		if waiting := st.waiting(name); ways.of(name) == "" && (st.Posts[name] != nil || len(waiting) > 0) {
			st.delivered(name, waiting)
			delete(st.Posts, name)
			changed = true
		}
		if w.ways != nil && w.ways.of(name) != ways.of(name) { // a new address has not failed yet
			delete(st.Posts, name)
		}
	}
	if w.ways != nil && w.ways.Ping != ways.Ping {
		w.ping = Post{}
	}
	w.ways = &ways
	start := func(name string, list []Message) {
		address := ways.of(name)
		w.busy[name] = true
		go func() {
			d := delivery{way: name, address: address}
			if name == pingWay {
				d.err = sendPart(ctx, name, address, nil)
			} else {
				var n int
				n, d.err = send(ctx, name, address, list)
				d.sent = list[:n]
			}
			w.ended <- d
		}()
	}
	if ways.Ping != "" && !now.Before(w.ping.Next) && !w.busy[pingWay] {
		start(pingWay, nil)
	}
	for _, name := range ways.names() {
		list := st.waiting(name)
		if p := st.Posts[name]; len(list) == 0 || w.busy[name] || p != nil && now.Before(p.Next) {
			continue
		}
		start(name, list)
	}
	late := time.NewTimer(sendDeadline)
	defer late.Stop()
	for len(w.busy) > 0 {
		select {
		case d := <-w.ended:
			delete(w.busy, d.way)
			changed = w.book(ctx, &d) || changed
		case <-late.C:
			return changed
		}
	}
	return changed
}

// book notes how an attempt ended, and reports whether that is to be kept.
func (w *Watcher) book(ctx context.Context, d *delivery) bool {
	if ctx.Err() != nil {
		return false // the leadership ends: the next leader sends it
	}
	if d.way == pingWay { // nothing of it needs to be kept
		next := time.Now().Add(pingEvery - lookEvery/2)
		if w.ping.book(time.Now(), d.err); d.err == nil || w.ping.Next.After(next) {
			w.ping.Next = next // who is not called thinks that the colony is dead
		}
		return false
	}
	w.state.delivered(d.way, d.sent)
	if w.ways.of(d.way) != d.address {
		return true // there is a new one, of which this says nothing
	}
	p := w.state.Posts[d.way]
	if p == nil {
		p = &Post{}
		w.state.Posts[d.way] = p
	}
	if p.book(time.Now(), d.err); d.err != nil {
		w.o.Log.Warn("an alert could not be delivered", "way", d.way, "error", d.err, "attempts", p.Failed, "next", p.Next)
	}
	return true
}

// AddPing is the advice for a colony whose alerts depend on its own machines.
const AddPing = "To be told when all machines are down, add an outside monitor: honeyant alerts set ping=URL"

// testDeadline bounds a test: a person waits for it.
const testDeadline = time.Minute

// Test sends a message on every way now, and tells how that went, by their names.
func (w *Watcher) Test(ctx context.Context) (map[string]string, error) {
	_, ways, err := w.Settings(ctx)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, testDeadline)
	defer cancel()
	m := Message{At: time.Now(), Event: Begins, Key: "test", Level: Notice, Title: "This is a test.", Since: time.Now(),
		Cause: "Sent by: honeyant alerts test", Do: "Nothing. You will hear from your colony here when it needs you."}
	if ways.of(pingWay) == "" {
		m.Do = "You will hear from your colony here while one of its machines is up. " + AddPing
	}
	results := map[string]string{}
	var mu sync.Mutex // guards results
	var sent sync.WaitGroup
	for _, name := range WayNames() {
		if ways.of(name) == "" {
			continue
		}
		sent.Go(func() {
			err := sendPart(ctx, name, ways.of(name), []Message{m})
			mu.Lock()
			defer mu.Unlock()
			results[name] = ""
			if err != nil {
				results[name] = err.Error()
				return
			}
			w.tested.Store(name, time.Now())
		})
	}
	sent.Wait()
	return results, nil
}
