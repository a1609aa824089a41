// Package inotify tests events for changes made on another machine, with real daemons and programs.
// It needs root, /dev/fuse and inotifywait.
package inotify
