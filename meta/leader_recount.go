package meta

import "github.com/honeyant/honeyant/meta/record"

// recountAll runs Recount until the queue has nothing left that it can do.
func (t *leadership) recountAll() error {
	for {
		tx := newTx(t.l.state.View(), Env{})
		if key, _ := tx.first([]byte{record.TabRecount}); key == nil {
			return tx.err
		}
		reply, err := t.do(t.ctx, &Call{Op: &Recount{}})
		if r, ok := reply.(*MoreReply); err != nil || !ok || !r.More {
			return err
		}
	}
}
