// Package nfs serves a volume over NFS 4.0 (RFC 7530), 4.1 (RFC 8881) and 4.2 (RFC 7862), with
// extended attributes (RFC 8276) and TLS (RFC 9289).
// doc/access/nfs.md says what clients can rely on.
//
// The way of a call: conn.serve reads a record, conn.answer checks the RPC header, and compound.run
// runs the operations. Each operation is a method of compound that decodes its arguments,
// calls the volume and appends its result.
//
// Invariants:
//
//	N1  A reply calls bytes stable only after File.Fsync, and only if the write verifier has not
//	    changed since they were taken in.
//	N2  The write verifier changes whenever bytes that were taken in may be lost.
//	N3  Changes of names and attributes are on stable storage before the reply, unless the export
//	    has LazyNames.
//	N4  A file handle is accepted only if a server of this colony made it for an export that
//	    admits the connection.
//	N5  A delegation is recalled when the volume's lease on the file ends.
//	N6  Requests and replies in flight stay within Options.Memory. All tables have a limit.
//	N7  A retry of a change gets the first reply: by its session's slot, or in 4.0 by keptReply.
//	N8  After a crash, clients repeat unanswered calls and unstable writes. So these are no loss,
//	    and a change reports only what was lost while it ran.
//
// Server.mu guards all clients, sessions and states. It is never held across a call that waits.
// state.locking and Server.sharing are taken before it.
package nfs
