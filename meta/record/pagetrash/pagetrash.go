// Package pagetrash has the layout of the trash that the drive's page keeps by itself, as version
// 0.2.0 did everywhere. Each deletion is a directory in Dir, named by its time.
package pagetrash

import (
	"crypto/rand"
	"strings"
	"time"
)

// The names, and how long a deletion is kept.
const (
	Dir    = ".honeyant-trash" // in the drive's directory
	Item   = "item"            // what was deleted
	Origin = "origin"          // a symlink that tells where that was
	Life   = 30 * 24 * time.Hour
)

const (
	layout  = "20060102-150405.000"
	letters = 8
)

// NewID names a deletion.
func NewID(at time.Time) string { return at.UTC().Format(layout) + "-" + rand.Text()[:letters] }

// Time returns the time in the name of a deletion. ok is false for any other name.
func Time(id string) (at time.Time, ok bool) {
	if len(id) != len(layout)+1+letters || id[len(layout)] != '-' || strings.Trim(id[len(layout)+1:], "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567") != "" {
		return at, false
	}
	at, err := time.Parse(layout, id[:len(layout)])
	return at, err == nil
}
