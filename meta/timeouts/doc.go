// Package timeouts has the setting that lets a colony wait longer for a silent machine, and the
// record of silences from which `status` advises a value.
//
// A machine uses its leases for the same TTL with any patience. The leader only delays steps that
// would be safe already. So the value can change at any moment, and two leaders need not agree on
// it. These steps wait:
//
//   - revoking an exclusive lease that another session wants;
//   - closing a session for its lock or its tree, and replaying its sync log;
//   - ending the grace period after an election, unless the setting absent_sessions lists the
//     sessions that have not answered. A wrong list changes only how long the next leader waits.
//
// Shared leases end as usual, since that costs the machine only its cache. The limit of 15 s leaves
// a returning holder 10 s to store its data, within the 25 s of a recall. It also stays below the
// 20 s for which a container waits for its volume.
//
// A service's runner does rely on the value, because each order of the leader grants it a timeout.
// A runner may miss a lower value, and the next leader does not know what it was granted. So the
// setting keeps the higher value as earlier_ns. The leader grants by the new value, waits by the
// earlier one, and clears that once it has seen no change for 30 s.
//
// A session that went 2 s without an answer reports that when it is back. Each daemon also notices
// its own pauses, by a timer that fires late. A laptop's silence is not recorded, nor one for which
// the leader or its quorum was at fault. The setting silences keeps two for each day of a week: the
// longest below 15 s, and the longest other one. Only a new maximum costs a commit.
package timeouts
