// Package placement decides which stores hold a chunk's copies. It is pure: a map, a policy
// and a source of randomness in, stores out; it measures nothing and moves nothing.
//
// Invariants:
//
//	L1  Copies of one chunk are on different nodes.
//	L2  Only active stores on nodes that are up and with room for the chunk are chosen.
//	L3  Over many chunks unlike stores fill in proportion to what they have available, as far
//	    as L1 allows: a node's chance is exactly n x its share, at most 1. Then all space that
//	    n copies on different nodes can use is used, and Usable tells how much that is [26].
//	L4  Policy pinned never leaves its stores; policy local puts a copy on the writer's node
//	    whenever L2 allows, as the first.
//	L5  Copies go to different zones first: no zone gets a second one while another with room for the
//	    chunk has none. L3 then holds among the zones, and within each.
//	L6  Nodes behind links measured as slow get less than L3 says, but only while they can catch up.
//	L7  The copies of new chunks go to few sets of nodes (copysets): a node shares them with about
//	    four others. So in a large colony most pairs of nodes share no chunk, and may die together,
//	    and yet a repair has several sources. Copies that are added singly, by policy local, healing
//	    or rebalancing, go anywhere.
package placement
