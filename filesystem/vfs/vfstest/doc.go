// Package vfstest provides an in-memory cluster for tests: real metadata operations on one
// leader, and stores that can be made to fail. It also has the suite that every front end must
// pass, from the volume's API to a mounted path, through the small interface FS.
package vfstest
