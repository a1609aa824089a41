// Package webdav gives a directory to WebDAV clients: file managers, phones, backup programs.
//
// The protocol is that of golang.org/x/net/webdav. Here is what it leaves to others (files, who may
// see them is the caller's affair) and what it does not do well enough for files that matter.
//
// Invariants:
//
//	V1  An uploaded file appears whole and synced, or not at all, and what it replaces stays until then.
//	V2  Nothing outside of the directory is reached, whatever symlinks say.
//	V3  What a MOVE or COPY overwrites is gone only if that has succeeded.
//	V4  Where a colony was mounted nothing is served while it is not: files would land below its mount point.
//	V5  An upload takes one piece of memory, however long it is, and a smaller one where there are many. What clients leave here (locks, requests that wait) is limited in number.
//	V6  Whatever waits for files has a deadline, and a directory that does not answer is said to be so.
//	V7  A page that somebody uploaded can do nothing with the login of who looks at it.
//
// Locks live in the process: they outlive a reload of the configuration, not the process. Requests
// for one Dir see each other's locks; other programs that use the files do not.
package webdav
