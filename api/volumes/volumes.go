// Package volumes describes the named volumes of containers, and is the client for them.
//
// A volume is a directory in Dir, at the root of the colony, that carries the attribute Marker.
// Its size is a quota and its copies are a policy, so the usual commands work on it too. The daemon
// makes and removes volumes (daemon/handlers), because it must not call its own mount.
//
// Invariants:
//
//	V1  A volume appears with all its settings, or not at all.
//	V2  A volume that has lost files to an unfinished removal says so until that is finished.
//	V3  A directory without the marker is never listed, changed or removed.
package volumes

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/parse"
	"github.com/honeyant/honeyant/meta/record"
)

const (
	// Dir holds the volumes. It lies at the root of the colony.
	Dir = record.VolumesDir
	// Marker makes a directory a volume. No program can list or change it through a mount.
	Marker = record.XattrVolume

	maxName   = record.MaxVolumeName
	maxCopies = 8
	maxSize   = 1<<50 - 1 // of a quota
	minSize   = 4096      // without a unit; a smaller volume is of no use, and Docker shows no warning
)

// Options are the settings of a volume. The zero value is the default.
type Options struct {
	Size   int64 `json:"size_bytes,omitempty"` // 0: no limit
	Copies int   `json:"copies,omitempty"`     // 0: as the directory above
	Shared bool  `json:"shared,omitempty"`     // several machines may write at once
	// SizeText is Size as it was typed, if that was probably a slip. Only a request has it.
	SizeText string `json:"size_text,omitempty"`
}

// Volume is a volume as it is now. Only Copies is the value of its creation.
type Volume struct {
	Name string `json:"name"`
	Options
	Created  time.Time `json:"created"`
	Origin   string    `json:"origin,omitempty"`   // MadeEmpty or FromSnapshot; unknown before level 4
	Removing bool      `json:"removing,omitempty"` // do not use it; Remove finishes the removal
	Claim    Claim     `json:"claim,omitzero"`

	Warning string `json:"warning,omitempty"` // about its options; List leaves it out

	// Usage is counted only in a volume that has a size.
	UsedBytes int64 `json:"used_bytes,omitempty"`
	UsedFiles int64 `json:"used_files,omitempty"`

	Path string `json:"-"` // on the client's mount
}

// Claim is the PersistentVolumeClaim that a volume serves, or served last.
type Claim struct {
	Namespace string `json:"namespace"`
	Name      string `json:"name"`
	// Installation is the UID of the DaemonSet that ran the colony then, if one did.
	Installation string `json:"installation,omitempty"`
}

// CheckName returns Invalid unless Docker would accept the name for a volume of its own.
func CheckName(name string) error {
	if !record.IsVolumeName(name) {
		return invalid(fmt.Errorf("%.300q is no name for a volume: use 2 to %d of a-z A-Z 0-9 _ . - and begin with a letter or digit", name, maxName))
	}
	return nil
}

// ParseOptions reads size, copies and shared. It returns Invalid, naming every fault at once.
func ParseOptions(given map[string]string) (o Options, _ error) {
	var faults []string
	for _, key := range slices.Sorted(maps.Keys(given)) {
		var err error
		want := ""
		switch value := given[key]; key {
		case "size":
			size, err := parse.ReadSize(value)
			switch o.Size = size.Bytes; {
			case err != nil || o.Size > maxSize:
				want = "a size below 1PiB, such as 10GB"
			case size.Absurd || size.Doubt != "" && o.Size < minSize:
				faults = append(faults, fmt.Sprintf("size: %.300s", size.Doubt))
			case size.Doubt != "":
				o.SizeText = value
			}
		case "copies":
			if o.Copies, err = strconv.Atoi(value); err != nil || o.Copies < 1 || o.Copies > maxCopies {
				want = fmt.Sprintf("1 to %d", maxCopies)
			}
		case "shared":
			// Docker sends "-o shared" as an empty value, and Compose an unset variable too.
			if o.Shared, err = strconv.ParseBool(value); err != nil {
				want = "shared=true or shared=false"
			}
		default:
			faults = append(faults, unknownOption(key))
		}
		if want != "" {
			faults = append(faults, fmt.Sprintf("%s=%.100q: want %s", key, given[key], want))
		}
	}
	if len(faults) > 0 {
		return Options{}, invalid(errors.New(strings.Join(faults, "; ")))
	}
	return o, nil
}

func unknownOption(key string) string {
	text := fmt.Sprintf("unknown option %.100q", key)
	if near := parse.Nearest(key[:min(len(key), 100)], []string{"size", "copies", "shared"}); near != "" {
		text += fmt.Sprintf(" (did you mean %s?)", near)
	}
	return text + ": use size, copies or shared"
}

// Check returns Invalid for options that ParseOptions would not return.
func (o Options) Check() error {
	if o.Size < 0 || o.Size > maxSize || o.Copies < 0 || o.Copies > maxCopies {
		return invalid(fmt.Errorf("a volume has a size below 1PiB and at most %d copies", maxCopies))
	}
	return nil
}

// String returns the options as people give them.
func (o Options) String() string {
	var words []string
	if o.Size > 0 {
		words = append(words, "size="+config.Size(o.Size).String())
	}
	if o.Copies > 0 {
		words = append(words, fmt.Sprint("copies=", o.Copies))
	}
	return strings.Join(append(words, fmt.Sprint("shared=", o.Shared)), " ")
}

func invalid(err error) error { return &honeyant.Error{Kind: honeyant.Invalid, Err: err} }
