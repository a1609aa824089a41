// Package release keeps the files of an application's releases, and puts one release in the place
// of another. The application runs in one directory, where it also writes. So only files that a
// release has brought, and that are still as it brought them, are ever replaced or deleted.
// Data are not even then: see data.go. Built files and cached pages go with their build.
//
// Invariant: an Install that was cut off is finished, or undone, by the next one.
//
// An install is a three-way merge in place, between the previous release, the new one, and what the
// directory has now. It plans after the program has stopped, so it also finds a database that has
// appeared since the command looked. What a deployed directory lacks but is to stay is copied from
// the previous manifest into the new one. So each release is a whole list, and a rollback returns
// exactly its files.
//
// New files first become durable in .release.new, and are then renamed into place. All that an
// install makes belongs to the application's user.
//
// Visitors wait during an install. So from 100 entries or 16 MiB on, or if room is short, Prepare
// does the slow work while the previous release still serves, in .release.next, which only root can
// enter. A Compose project gets no such copy, since a container may run as root.
//
//  1. Prepare reads the old files, and notes the stamp of each with its sum (look.go, notes.go).
//  2. It stages the new files (stage.go).
//  3. Install plans again, but reads only the files whose stamp has changed.
//  4. It renames each file into place, and each new directory with all that is in it (swap.go).
//
// All these changes of names are batches (parallel.go): the install syncs after each step, so none
// of them waits for a commit of its own. Nor does a rename wait for its leases, which are taken a
// few directories ahead.
//
// To exchange a whole directory would be quicker. But bind mounts, exports, share links and running
// jobs hold its inode, on any machine. So a directory that both releases have stays the same one.
package release
