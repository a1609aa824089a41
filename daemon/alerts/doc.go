// Package alerts tells a person, without being asked, what needs him: a machine that is gone, a
// disk that fills, money that runs, a date that he wanted to be reminded of.
//
// The metadata leader looks at the colony every ten seconds. What it sees is a Snapshot; Judge, a
// pure function, says what is wrong in it (Findings); State turns findings into messages, each
// once; the Watcher keeps the State in a replicated setting, logs the messages and delivers them by
// the Ways that are set. doc/guides/alerts.md is the page for users.
//
// Judge is also what `honeyant status` and the dashboard go by; Sum makes their headline of what it
// finds.
//
// Invariants:
//
//	L1  A message is sent when an alert begins, when it gets worse, when it is over, and again after its Repeat: not
//	    more often, and the more often it comes back within six hours, the longer it must be gone before it counts as over.
//	L2  What is to be told is in the replicated state before it is sent, and leaves it when it was delivered. So a new
//	    leader forgets nothing, and repeats at most what the old one delivered in its last moment.
//	L3  What is not known (a machine that does not answer, counts of a leader that has not counted yet) neither begins
//	    nor ends an alert.
//	L4  Nothing waits for the outside longer than sendDeadline, and nobody but the Watcher's job, a Farewell and a test that a person wants.
//	L5  Addresses with their passwords are in a secret setting: they are in no log and no answer, and backups have them encrypted.
package alerts
