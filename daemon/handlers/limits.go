package handlers

import (
	"context"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/daemon/buckets"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/internal/limit"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/backup"
)

// limitsInUse reports how much of each fixed limit the colony has taken.
func limitsInUse(ctx context.Context, state meta.Doer, m *honeyant.Map) ([]limit.Use, error) {
	owners, err := meta.Do(ctx, state, &meta.ListOwners{Volume: honeyant.MainVolume})
	if err != nil {
		return nil, err
	}
	schedules, err := meta.Do(ctx, state, &meta.GetSetting{Name: snapshot.SettingSchedules})
	if err != nil {
		return nil, err
	}
	links, err := meta.Do(ctx, state, &meta.GetSetting{Name: buckets.LinksSetting})
	if err != nil {
		return nil, err
	}
	var backupList, backupGiB int
	if list, err := backup.Summary(ctx, state); err == nil { // else backupFacts reports it
		backupList, backupGiB = list.Used(), int(list.FullLength()>>30)
	}
	buckets := 0
	for _, s := range m.Stores {
		if s.IsBucket() && s.State != honeyant.StoreRemoved {
			buckets++
		}
	}
	return []limit.Use{
		{Limit: limit.Machines, Used: len(m.Nodes)},
		{Limit: limit.Stores, Used: len(m.Stores)},
		{Limit: limit.Buckets, Used: buckets},
		{Limit: limit.Owners, Used: len(owners.Owners)},
		{Limit: limit.Schedules, Used: len(schedules.Value)},
		{Limit: limit.Links, Used: len(links.Value)},
		{Limit: limit.Backup, Used: backupGiB},
		{Limit: limit.Backups, Used: backupList},
	}, nil
}
