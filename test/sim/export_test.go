package sim

import "testing"

// InRealTime founds a colony outside a bubble, which a benchmark cannot have.
func InRealTime(b *testing.B, o Options) *Cluster { return newCluster(b, o, 1) }
