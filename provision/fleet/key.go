package fleet

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/honeyant/honeyant"
)

// keyFile is where new machines get the disk key: in memory, so that no copy of a disk has it.
const keyFile = "/run/honeyant.key"

// unlock gives the key back to members that lost it in a reboot, once it is known to fit all.
func (f *fleet) unlock(ctx context.Context, plan Plan) error {
	if plan.Key == "" {
		return nil
	}
	if !slices.ContainsFunc(f.hosts, func(h *host) bool { return h.encrypted() || !h.member }) {
		return honeyant.E("fleet", honeyant.NotPermitted, "", errors.New("these machines joined without a key, and --key-file encrypts only new ones. "+
			"Nothing was changed; see honeyant help encryption"))
	}
	f.each(func(h *host) error {
		if h.encrypted() {
			return h.checkKey(ctx, plan.Key)
		}
		if h.member {
			f.say(h, "WARNING: it joined without a key and stays unencrypted; see honeyant help encryption")
		}
		return nil
	})
	if err := f.refused(); err != nil || plan.DryRun {
		return err
	}
	f.each(func(h *host) error {
		if !h.encrypted() {
			return nil
		}
		return h.sendKey(ctx, h.keyFile, plan.Key)
	})
	return nil
}

// checkEncryption keeps a machine from joining an encrypted colony without that colony's key.
func (f *fleet) checkEncryption(ctx context.Context, h, first *host, plan Plan) error {
	for _, other := range append([]*host{first}, f.hosts...) {
		switch {
		case h.member || plan.Client || other == nil || !other.encrypted():
		case plan.Key == "":
			return fmt.Errorf("it would store files unencrypted, unlike %s; pass the colony's key with --key-file", other.name)
		case other.ssh == nil: // unlock has checked the named machines
			return other.checkKey(ctx, plan.Key)
		}
	}
	return nil
}

func (h *host) encrypted() bool { return h.member && h.keyFile != "" }

func (h *host) checkKey(ctx context.Context, key string) error {
	if _, err := h.do(ctx, call{words: []string{"fits"}, input: strings.NewReader(key)}); err != nil {
		return fmt.Errorf("the key does not unlock %s: %w", h.name, err)
	}
	return nil
}

func (h *host) sendKey(ctx context.Context, path, key string) error {
	_, err := h.do(ctx, call{words: []string{"key", path}, input: strings.NewReader(key)})
	return err
}
