//go:build linux && !desk

// This file tests what `honeyant upgrade` says about the finish.

package main

import (
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/hosting/convert"
	"github.com/honeyant/honeyant/internal/rpc/wire"
)

func TestAFinishSaysThatItHasFinished(t *testing.T) {
	r := upgradeReport{UpgradeReply: api.UpgradeReply{Level: uint32(wire.Newest), Next: uint32(wire.Newest)}}
	for _, finish := range []bool{false, true} {
		var text strings.Builder
		r.show(&text, finish)
		if strings.Contains(text.String(), "is finished") != finish || strings.Contains(text.String(), "nothing to do") == finish {
			t.Errorf("with finish %t: %s", finish, &text)
		}
	}
}

func TestAnOlderColonyIsOfferedNoWayBack(t *testing.T) {
	for _, stops := range []bool{false, true} {
		var text strings.Builder
		showCloses(&text, []convert.Item{{Text: "The port 6379 closes."}}, stops)
		if !strings.Contains(text.String(), "6379") || strings.Contains(text.String(), "--back") == stops {
			t.Errorf("with stops %t: %s", stops, &text)
		}
	}
}
