//go:build !linux || desk

package config

import "net/netip"

// No daemon runs on a desk, so nothing is known of its addresses and memory.

func readView() view { return view{toward: func(netip.Addr) netip.Addr { return netip.Addr{} }} }

func machineMemory() int64 { return 0 }
