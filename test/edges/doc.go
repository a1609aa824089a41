// Package edges takes values below, at and above each limit through the features of a real colony.
// Each call must work or be refused clearly, and the colony must stay well. Run it with
// make suite NAME=edges.
//
// The stages are:
//
//   - the old release, the upgrade: The last release takes a snapshot of sample trees and deletes
//     them. This program restores them both ways.
//   - samples, restores: The same with this program alone, under quotas and policies. `losses` must
//     name what the trash leaves out.
//   - commands: Long paths go to `owner`, `why`, `snapshot`, `restore` and `volume link`.
//   - calls: Commands meet their own limits. S3, WebDAV and SFTP write, read and delete files,
//     which must come back from the trash.
//   - health: `fsck` passes, no job fails, and all lists print.
//   - the backup: All samples survive `backup restore`.
//
// `test/edges/limits_test.go` has each row of the manual's tables of limits, with a way to reach it
// or the reason why it is not tried. A test fails if the two differ. The model of the metadata, the
// simulated years and the workload `mixed` draw odd names from the same package,
// `internal/seedtest`.
package edges
