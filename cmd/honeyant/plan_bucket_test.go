package main

import (
	"testing"

	"github.com/honeyant/honeyant/admin"
)

func TestDataInBucketsNeedsNoMachines(t *testing.T) {
	s := &admin.Status{Bytes: admin.ByteStatus{Used: 1e12}, Buckets: []admin.BucketStatus{{StoredBytes: 1e12}},
		Nodes: []admin.NodeStatus{{UsedBytes: 10}, {UsedBytes: 20}, {UsedBytes: 30}}}
	if got := bytesOnMachines(s); got != 30 {
		t.Errorf("got %d bytes, want 30", got)
	}
}
