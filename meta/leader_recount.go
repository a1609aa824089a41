package meta

import "github.com/honeyant/honeyant/meta/record"

// recountAll runs Recount until the queue is empty.
func (t *leadership) recountAll() error {
	for {
		tx := newTx(t.l.state.View(), Env{})
		if key, _ := tx.first([]byte{record.TabRecount}); key == nil {
			return tx.err
		}
		if _, err := t.do(t.ctx, &Call{Op: &Recount{}}); err != nil {
			return err
		}
	}
}
