// This file reads the names of a machine's sites from its stored Setup, so that they are known when
// it is dead. Only the names leave this file, and each version is decrypted once.

package setup

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"sync"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/meta"
)

// SiteNames knows what `gateway add` has added on each machine. Safe for concurrent use.
type SiteNames struct {
	State meta.Doer // of a machine that keeps the metadata

	known sync.Map // namesOfVersion by node
}

type namesOfVersion struct {
	version [sha256.Size]byte
	names   []string
}

// Of returns the names of a machine's sites, or none if its Setup cannot be read.
func (sn *SiteNames) Of(ctx context.Context, id honeyant.NodeID) (names []string) {
	stored, err := meta.Do(ctx, sn.State, &meta.GetSetting{Name: Setting(id)})
	if err != nil || len(stored.Value) == 0 {
		return nil
	}
	version := sha256.Sum256(stored.Value)
	if old, ok := sn.known.Load(id); ok && old.(namesOfVersion).version == version {
		return old.(namesOfVersion).names
	}
	s, err := (&Safe{Leader: sn.State}).read(ctx, Machine{ID: id.String()})
	if err != nil {
		return nil
	}
	var added []struct {
		Site []string
		SFTP string
	}
	_ = json.Unmarshal(s.Files[Sites], &added) // the gateway reports a damaged file
	for _, one := range added {
		if one.SFTP != "" {
			one.Site = []string{spec.SFTP}
		}
		for _, spelling := range one.Site {
			if name, err := spec.SiteName(spelling); err == nil { // a gateway reports no others
				names = append(names, name)
			}
		}
	}
	sn.known.Store(id, namesOfVersion{version, names})
	return names
}
