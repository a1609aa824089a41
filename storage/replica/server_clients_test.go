package replica

import (
	"slices"
	"testing"
)

func TestEachOperationIsClassifiedForClients(t *testing.T) {
	notForClients := []operation{opCopy, opDelete, opStat, opBuckets, opBucket, opLogSeal, opLogRead, opLogList, opCopyAll, opVerifyAll, opDeleteAll}
	for op := opPut; op < opLimit; op++ {
		if slices.Contains(notForClients, op) != (clientAccess[op] == refused) {
			t.Errorf("may a client send operation %d? List it either in clientAccess or in notForClients", op)
		}
	}
}
