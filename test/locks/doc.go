// Package locks tests file locks, names used as locks, and owners, with real daemons and programs.
// It needs root and /dev/fuse.
package locks
