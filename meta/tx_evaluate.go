package meta

import (
	"fmt"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/kv"
)

// MaxOpSize bounds the bytes that one operation may change (rule 24).
const MaxOpSize = 1 << 20

// evaluate runs op on tx. It returns the reply and the changes; on an error there are none.
func evaluate(tx *Tx, op Op) (_ Reply, _ *kv.Batch, err error) {
	tx.op = op
	defer catchEvaluation(tx, &err)
	reply, changes, err := tx.result(op.eval(tx))
	if err != nil {
		return nil, nil, err
	}
	most := MaxTouched
	if op.Code() == CodeFlush {
		most = maxFlushTouched
	}
	switch n := changes.Len(); {
	case n > 0 && ReadOnly(op):
		return nil, nil, honeyant.E("meta.evaluate", honeyant.Internal, op.Code().String(), fmt.Errorf("a read changed %d keys", n))
	case n-tx.views.keys > most || changes.Size()-tx.views.bytes > MaxOpSize:
		return nil, nil, honeyant.E("meta.evaluate", honeyant.TooLarge, op.Code().String(), fmt.Errorf("%d keys, %d bytes", n, changes.Size()))
	}
	if err := changes.Check(); err != nil {
		return nil, nil, honeyant.E("meta.evaluate", honeyant.Internal, op.Code().String(), err)
	}
	return reply, changes, nil
}

// Eval evaluates op against base without a leader. It returns the reply and the changes, but does
// not apply them. It is for tests, benchmarks and offline tools.
func Eval(base kv.Reader, env Env, op Op) (Reply, *kv.Batch, error) {
	tx := newTx(base, env)
	reply, changes, err := evaluate(tx, op)
	if err == nil {
		tx.accept()
	}
	return reply, changes, err
}
