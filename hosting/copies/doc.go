// Package copies runs an application on several machines at once, and lets a release start beside
// the one that it replaces.
//
// Each copy has a failover.Runner, and so the guard, the permission and the health check of any
// service. Its Client reports to a Board in the leader's memory instead of the fail-over scheduler,
// and owns no directory. The board decides three things:
//
//   - which release is served: one that the leader has admitted, once its copies answer;
//   - which machines run each release, and which of them first stops its old copy for the memory;
//   - when a copy must finish its connections and stop.
//
// Invariants: a release on trial is never served. A copy that the leader has not heard for its
// timeout is dead. The board stores nothing, so a new leader learns all from the next reports.
// doc/internals/copies.md has the rules that users meet.
package copies
