// This file has the layout of the trash that the drive's page keeps by itself, as version
// 0.2.0 did everywhere. Each deletion is a directory in Dir, named by its time.

package record

import (
	"crypto/rand"
	"strings"
	"time"
)

// The names, and how long a deletion is kept.
const (
	PageTrashDir    = ".honeyant-trash" // in the drive's directory
	PageTrashItem   = "item"            // what was deleted
	PageTrashOrigin = "origin"          // a symlink that tells where that was
	PageTrashLife   = 30 * 24 * time.Hour
)

const (
	layout  = "20060102-150405.000"
	letters = 8
)

// NewPageTrashID names a deletion.
func NewPageTrashID(at time.Time) string {
	return at.UTC().Format(layout) + "-" + rand.Text()[:letters]
}

// PageTrashTime returns the time in the name of a deletion. ok is false for any other name.
func PageTrashTime(id string) (at time.Time, ok bool) {
	if len(id) != len(layout)+1+letters || id[len(layout)] != '-' || strings.Trim(id[len(layout)+1:], "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567") != "" {
		return at, false
	}
	at, err := time.Parse(layout, id[:len(layout)])
	return at, err == nil
}
