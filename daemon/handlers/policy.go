package handlers

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/daemon/buckets"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/parse"
)

// maxCopies is the most copies a policy may ask for.
const maxCopies = 8

// inherit is the value with which a directory follows those above it again.
const inherit = "inherit"

// ParsePolicy reads KEY=VALUE words. Errors: Invalid, naming every fault at once.
func ParsePolicy(words []string) (honeyant.Policy, error) {
	return ChangePolicy(honeyant.Policy{}, words)
}

// ChangePolicy is ParsePolicy starting from an existing policy.
func ChangePolicy(p honeyant.Policy, words []string) (honeyant.Policy, error) {
	return ResolvePolicy(p, words, buckets.Configs{}.Resolve)
}

// A chunk is cold after defaultAfter, unless the policy says otherwise.
const (
	defaultAfter = 30 * 24 * time.Hour
	minAfter     = time.Minute
	maxAfter     = 3650 * 24 * time.Hour
)

// ResolvePolicy is ChangePolicy with a function that reads the names of stores.
func ResolvePolicy(p honeyant.Policy, words []string, store func(string) (honeyant.StoreID, error)) (honeyant.Policy, error) {
	optional := func(value string) (honeyant.StoreID, error) {
		if value == "off" {
			return 0, nil
		}
		return store(value)
	}
	var faults []string
	seen := map[string]bool{}
	for _, w := range words {
		key, value, ok := strings.Cut(w, "=")
		if !ok {
			faults = append(faults, fmt.Sprintf("%q: want KEY=VALUE", w))
			continue
		}
		if seen[key] {
			faults = append(faults, key+": given twice")
		}
		seen[key] = true
		if value == inherit && slices.Contains([]string{"copies", "min_copies", "names", "placement"}, key) {
			continue // only the daemon knows what is set above
		}
		var err error
		switch key {
		case "copies":
			p.Copies, err = parseCopies(value)
		case "min_copies":
			p.MinCopies, err = parseCopies(value)
		case "trash": // stored with the directory, see setRetention
			_, err = parseRetention(value)
		case "names":
			p.SyncNames = value == "sync"
			p.LazyNames = value == "lazy"
			if namesText(p) != value {
				err = fmt.Errorf("%q: want sync, lazy or auto", value)
			}
		case "placement":
			err = parsePlacement(value, &p, store)
		case "bucket":
			p.Bucket, err = optional(value)
		case "tier":
			p.Tier, err = optional(value)
		case "far":
			p.Far, err = parseFar(value, store)
		case "after":
			if p.After, err = config.ParseDuration(value); err != nil || p.After < minAfter || p.After > maxAfter {
				err = fmt.Errorf("%q: want a time from 1m to 3650d, such as 30d", value)
			}
			err = cmp.Or(parse.CheckMonths(value), err)
		default:
			err = fmt.Errorf("unknown key; use copies, min_copies, far, bucket, tier, after, trash, names or placement")
		}
		if err != nil {
			faults = append(faults, fmt.Sprintf("%s: %v", key, err))
		}
	}
	if p.Tier != 0 {
		p.After = cmp.Or(p.After, defaultAfter)
	} else if !seen["after"] {
		p.After = 0
	}
	if p.Copies > 0 && p.MinCopies > p.Copies {
		faults = append(faults, fmt.Sprintf("min_copies: %d is more than copies=%d; set both, or min_copies=auto", p.MinCopies, p.Copies))
	}
	if len(faults) > 0 {
		return p, honeyant.E("node.ParsePolicy", honeyant.Invalid, "", fmt.Errorf("%s", strings.Join(faults, "; ")))
	}
	return p, nil
}

func parseCopies(value string) (uint8, error) {
	if value == "auto" {
		return 0, nil
	}
	n, err := strconv.ParseUint(value, 10, 8)
	if err != nil || n < 1 || n > maxCopies {
		return 0, fmt.Errorf("%q: want auto or 1 to %d", value, maxCopies)
	}
	return uint8(n), nil
}

func parsePlacement(value string, p *honeyant.Policy, store func(string) (honeyant.StoreID, error)) error {
	p.Pinned = nil
	kind, list, pinned := strings.Cut(value, ":")
	switch {
	case kind == "spread" && !pinned:
		p.Placement = honeyant.PlaceSpread
	case kind == "local" && !pinned:
		p.Placement = honeyant.PlaceLocal
	case kind == "pinned" && list != "":
		p.Placement = honeyant.PlacePinned
		for _, s := range strings.Split(list, ",") {
			id, err := store(s)
			if err != nil {
				return err
			}
			p.Pinned = append(p.Pinned, id)
		}
	default:
		return fmt.Errorf("%q: want spread, local, or pinned:s1,s2", value)
	}
	return nil
}

// namesText returns the value of the key "names".
func namesText(p honeyant.Policy) string {
	switch {
	case p.SyncNames:
		return "sync"
	case p.LazyNames:
		return "lazy"
	}
	return "auto"
}
