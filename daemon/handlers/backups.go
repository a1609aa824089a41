package handlers

import (
	"context"
	"fmt"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/backup"
)

// BackupRequest asks for a backup of the metadata now.
type BackupRequest struct {
	AcceptSmaller bool `json:"accept_smaller"` // ends the warning that most files are gone
}

// backupCommands make and list backups of the metadata. They run on the leader.
type backupCommands struct {
	began        time.Time
	every        time.Duration
	direct       meta.Doer // this node's own leader
	state        State
	tracker      tracker
	leading      Leading
	bucketReport *bucketReport
}

// makeBackup makes one on the leader.
func (bc *backupCommands) makeBackup(ctx context.Context, req BackupRequest) (api.BackupStatus, error) {
	maker, ok := bc.leading.Backups()
	if !ok {
		return api.BackupStatus{}, errNewLeader("")
	}
	k, err := maker.Make(ctx, req.AcceptSmaller)
	if err != nil {
		return api.BackupStatus{}, err
	}
	bc.keepPoint()
	made := backupStatus(k)
	return made, bc.bucketReport.discount(ctx, &made, k)
}

func backupStatus(k *backup.Kept) api.BackupStatus {
	return api.BackupStatus{Number: k.Number, Incarnation: k.Holds.Incarnation, Made: k.Made, AgeSeconds: max(0, time.Since(k.Made).Seconds()),
		Inodes: k.Holds.Inodes, Chunks: k.Holds.Chunks, Bytes: int64(k.Length), Copies: k.Copies()}
}

// listBackups lists the backups that are kept, newest first.
func (bc *backupCommands) listBackups(ctx context.Context, _ api.None) ([]api.BackupStatus, error) {
	list, err := backup.Summary(ctx, bc.direct)
	if err != nil {
		return nil, err
	}
	members, err := meta.Do(ctx, bc.direct, &meta.ListNodes{})
	if err != nil {
		return nil, err
	}
	all := []api.BackupStatus{}
	for _, k := range list.Kept {
		one := backupStatus(&k)
		one.Copies -= goneHolders(&k, &members.Map)
		all = append(all, one)
	}
	return all, nil
}

// goneHolders counts the stores that got a backup, and are removed or missing now.
func goneHolders(k *backup.Kept, m *honeyant.Map) (n int) {
	for _, s := range m.Stores {
		if (s.State == honeyant.StoreRemoved || s.Missing()) && k.In(s.ID) {
			n++
		}
	}
	return n
}

// backupLate is the age, in backup intervals, at which failing backups raise an alert.
const backupLate = 2

// newestBackup returns the newest that this node's state knows, nil if there is none.
func (bc *backupCommands) newestBackup(m *honeyant.Map) *api.BackupStatus {
	list, err := backup.Summary(context.Background(), applied{bc.state})
	if err != nil || list.Newest() == nil {
		return nil
	}
	newest := backupStatus(list.Newest())
	newest.Copies -= goneHolders(list.Newest(), m)
	if maker, ok := bc.leading.Backups(); ok {
		newest.Warning = maker.Problem()
	}
	return &newest
}

// backupFault is why the last attempt at a backup failed, nil if it did not.
func (bc *backupCommands) backupFault() error {
	if service, ok := bc.leading.Jobs(); ok {
		for _, job := range service.Workers().List() {
			if job.Name == "backup" && job.Failing > 0 {
				return job.LastErr
			}
		}
	}
	return nil
}

// backupFacts returns how the backups stand, for the alerts.
func (bc *backupCommands) backupFacts() (b alerts.Backup) {
	list, err := backup.Summary(context.Background(), applied{bc.state})
	if err != nil {
		b.Late = fmt.Sprintf("The list of backups cannot be read: %s.", honeyant.Plain(err))
		return b
	}
	b.Alarm = list.Alarm
	if k := list.Newest(); k != nil {
		b.Made = k.Made
	}
	since := b.Made
	if since.IsZero() {
		since = bc.began
	}
	late := backupLate * bc.every
	switch fault := bc.backupFault(); {
	case time.Since(since) <= late:
	case fault != nil:
		b.Late = fmt.Sprintf("Every attempt since then has failed: %s.", honeyant.Plain(fault))
	case time.Since(bc.began) > late && list.Unfinished() > backupLate:
		b.Late = "Several attempts since then have not finished. A change of leader makes a backup begin anew."
	}
	return b
}
