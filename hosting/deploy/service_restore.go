// This file restores a running service's directory, by a procedure that stops and restarts the
// service. Nothing starts during the restore, or because the command has died. If files are missing
// afterwards, only a person starts the service.

package deploy

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/filesystem/trash"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/internal/shell"
)

const (
	// ServiceRestoreKind names the procedure of ServiceRestoreScript.
	ServiceRestoreKind = "restore-service"
	// maxResult is the part of a procedure's record that the lists of restored files may take.
	maxResult = 10 << 10
)

// Undelete restores from the trash. The paths are this machine's.
type Undelete = func(context.Context, trash.Wanted) (trash.Restored, error)

// ServiceRestore is what such a restore has in the journal. Its paths are from the volume's root.
type ServiceRestore struct {
	Services []string `json:"services"`
	Path     []byte   `json:"path"` // a name need not be UTF-8
	To       []byte   `json:"to,omitempty"`

	// Name and Before choose a snapshot. With Deleted, the files come from the trash.
	Name    string    `json:"name,omitempty"`
	Before  time.Time `json:"before,omitzero"`
	Deleted bool      `json:"deleted,omitempty"`
	Since   time.Time `json:"since,omitzero"`

	Began time.Time `json:"began,omitzero"` // by the leader's clock; RestoreService sets it
}

// ServiceRestored is what has come of it. Each result is nil unless the restore has got to its end.
type ServiceRestored struct {
	Stopped bool `json:"stopped"` // the services were
	// Incomplete says that files are missing, or may be. The services then stay stopped.
	Incomplete string `json:"incomplete,omitempty"`
	// Taker counts as Procedure.Takers does. That process has gone on from the stop to the restore.
	Taker    int                `json:"taker,omitempty"`
	Snapshot *snapshot.Restored `json:"snapshot,omitempty"`
	Trash    *trash.Restored    `json:"trash,omitempty"`
}

// RestoreService returns when the services may start again, or stay stopped for missing files.
func (c *Colony) RestoreService(ctx context.Context, order ServiceRestore, undelete Undelete) (out ServiceRestored, _ error) {
	now, err := spec.LeaderTime(ctx, c.registry())
	if err != nil {
		return out, err
	}
	order.Began = now
	if order.Before.After(now) { // a second try must not choose the snapshot that the first has taken
		order.Before = now
	}
	p := controller.NewProcedure(ServiceRestoreKind, order.Services[0], order)
	p.Advice = "See whether the service has the data that you want. If not, repeat the restore."
	err = c.Changes.PerformAnyhow(ctx, p, ServiceRestoreScript(undelete), c.Say)
	if !p.Ended && !isIncomplete(p) {
		return out, err
	}
	_ = json.Unmarshal(p.Notes, &out) // there are none unless the services have stopped
	switch {
	case p.Ended:
		return out, err
	case p.IsStored():
		return out, fmt.Errorf("%s\n%s", p.Stuck, p.Advice)
	}
	return out, c.removeIncomplete(context.WithoutCancel(ctx), p, order.Services)
}

// serviceRestoration takes the steps of one such restore.
type serviceRestoration struct {
	ServiceRestore
	client    *controller.Client
	procedure *controller.Procedure
	undelete  Undelete
	tried     bool // by this process
}

// ServiceRestoreScript returns the steps of ServiceRestoreKind.
func ServiceRestoreScript(undelete Undelete) controller.Script {
	return func(c *controller.Client, p *controller.Procedure) ([]controller.Step, error) {
		r := &serviceRestoration{client: c, procedure: p, undelete: undelete}
		if err := json.Unmarshal(p.Order, &r.ServiceRestore); err != nil {
			return nil, err
		}
		if len(r.Services) == 0 || len(r.Path) == 0 {
			return nil, errors.New("the record of the restore is damaged")
		}
		steps := c.WhileStopped(p, r.Services, r.restore)
		steps[0].Do = r.noteStop(steps[0].Do)
		steps[len(steps)-1].Do = r.ifWhole(steps[len(steps)-1].Do)
		return steps, nil
	}
}

// local returns a path on this machine's mount, or "" for none.
func (r *serviceRestoration) local(inVolume []byte) string {
	if len(inVolume) == 0 {
		return ""
	}
	return r.client.Mount + path.Clean("/"+string(inVolume))
}

func (r *serviceRestoration) destination() string { return cmp.Or(r.local(r.To), r.local(r.Path)) }

func (r *serviceRestoration) noteStop(stop func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		err := stop(ctx)
		if err == nil {
			r.procedure.Notes = ServiceRestored{Stopped: true, Taker: r.procedure.Takers}.encode()
		}
		return err
	}
}

func (r *serviceRestoration) restore(ctx context.Context) (err error) {
	var out ServiceRestored
	_ = json.Unmarshal(r.procedure.Notes, &out) // noteStop has written them
	repeats := r.tried || out.Taker != r.procedure.Takers
	r.tried = true
	if r.Deleted {
		out.Trash, err = r.fromTrash(ctx, repeats)
	} else {
		out.Snapshot, err = r.fromSnapshot(ctx, repeats)
	}
	if errors.Is(err, errIncomplete) || errors.Is(err, errCutOff) { // an undo would start the services
		out.Incomplete, err = fmt.Sprintf("%.600s", honeyant.Plain(err)), nil
	}
	if r.procedure.IsStored() {
		out.fit()
	}
	r.procedure.Notes = out.encode()
	return err
}

func (r *serviceRestoration) fromSnapshot(ctx context.Context, repeats bool) (*snapshot.Restored, error) {
	w := snapshot.Wanted{Path: r.local(r.Path), To: r.local(r.To), Name: r.Name, Before: r.Before, Replace: true}
	restored, lost, err := restoreSnapshot(ctx, r.client.Call, w)
	if err != nil && !errors.Is(err, errIncomplete) {
		return nil, err
	}
	if lost > 0 || repeats { // this try may have replaced the result of another
		restored.Before = ""
		where := cmp.Or(strings.Join(r.findReplaced(ctx), " or in "), "a snapshot whose name has before-restore")
		r.procedure.Warn("A machine has failed, so the restore was repeated. If it has replaced anything, that may be in " + where +
			". Compare the copies before you delete one; see: honeyant snapshot ls")
	}
	return &restored, err
}

// fromTrash does not repeat a try that has got far, since a second one takes earlier deletions.
func (r *serviceRestoration) fromTrash(ctx context.Context, repeats bool) (*trash.Restored, error) {
	w := trash.Wanted{Path: r.local(r.Path), To: r.local(r.To), Since: r.Since}
	_, missing := os.Lstat(r.destination())
	if repeats && !errors.Is(missing, fs.ErrNotExist) {
		return nil, fmt.Errorf("a machine has failed, and %w; see: honeyant trash ls %s", errCutOff, shell.Word(w.Path))
	}
	restored, err := r.undelete(ctx, w)
	if err != nil && restored.Files > 0 {
		return nil, fmt.Errorf("%w: %w", errCutOff, err)
	}
	if err != nil {
		return nil, err
	}
	if restored.Missing+restored.Purged > 0 {
		err = fmt.Errorf("%s %w", countFiles(int(restored.Missing+restored.Purged)), errIncomplete)
	}
	return &restored, err
}

func (out ServiceRestored) encode() spec.Packed {
	text, _ := json.Marshal(out) // plain values
	return text
}

// fit shortens the lists until a record has room for them. The counts stay.
func (out ServiceRestored) fit() {
	for {
		text := out.encode()
		stored, _ := json.Marshal(text) // it is JSON
		if len(text) <= spec.MaxPacked && len(stored) <= maxResult || !out.shorten() {
			return
		}
	}
}

// shorten reports false if no list is left.
func (out ServiceRestored) shorten() bool {
	dropped := 0
	if s := out.Snapshot; s != nil {
		dropped += halve(&s.MissingFiles) + halve(&s.Mixed) + halve(&s.Notes)
	}
	if out.Trash != nil && out.Trash.Report != nil {
		t := out.Trash.Report
		dropped += halve(&t.Restored) + halve(&t.LeftOut) + halve(&t.Missing) + halve(&t.Notes)
	}
	return dropped > 0
}

// halve returns how many items it has dropped.
func halve[T any](list *[]T) int {
	count := len(*list)
	*list = (*list)[:count/2]
	return count - count/2
}
