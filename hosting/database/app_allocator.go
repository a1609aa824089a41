// This file blocks the growth of an application's database when it exceeds its quota or eats into
// the reserve, since one failed write would stop the whole server. An application whose tables grow
// little is not blocked because others have filled the colony.

package database

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/human"
	"github.com/honeyant/honeyant/internal/parse"
	"github.com/honeyant/honeyant/internal/shell"
	"github.com/honeyant/honeyant/internal/wait"
	"github.com/honeyant/honeyant/internal/worker"
)

const (
	// StepArgument is the command of this program that calls Serve.
	StepArgument = "database-step"

	// The free space is read at roomPace. The server is asked once that has changed notably,
	// and at least at lookPace.
	roomPace     = 3 * worker.Pulse
	lookPace     = 40 * worker.Pulse
	noticedBytes = 2 << 20
	noticedPart  = 64
	lookDeadline = time.Minute

	// An application may take only one part in reservePart of the reserve, since the server's log
	// grows too. leastAllowance is two of the steps by which MariaDB extends a file.
	reservePart    = 8
	leastAllowance = 8 << 20
	// looksAhead is for how many looks the colony must have room at an application's present pace.
	looksAhead = 4
)

// Allocator gives the applications their shares of a server, while that runs on this machine.
type Allocator struct {
	Colony  registry.Client // its Call reaches all commands of the daemon
	Mount   string
	Program string // this one
	Say     func(string)

	server    *spec.Service
	accounts  map[string]*account // by database
	hasQuotas bool                // the last look has found one that counts
	failure   string
	refused   atomic.Pointer[[]spec.ExceededLimit]
}

// room is the colony's free space.
type room struct{ open, reserve int64 }

// account follows the size of one application's tables.
type account struct {
	size  int64
	grown int64 // since the colony's room became short
}

// overdraws takes a new size, and reports whether the tables have taken their part of the reserve.
func (a *account) overdraws(size int64, r room) bool {
	growth := size - a.size
	a.size = size
	allowance := max(r.reserve/reservePart, leastAllowance)
	switch {
	case r.open < max(looksAhead*growth, allowance), growth < 0:
		a.grown = max(0, a.grown+growth)
	case r.open >= max(r.reserve, 2*allowance):
		a.grown = 0
	}
	return a.grown > allowance
}

// Refused returns what the last look has found.
func (k *Allocator) Refused() []spec.ExceededLimit {
	found := k.refused.Load()
	if found == nil {
		return nil
	}
	return *found
}

// Run returns when ctx ends, and at once for a service that is no server for applications.
func (k *Allocator) Run(ctx context.Context, server *spec.Service, runsHere func() bool) {
	if _, err := RecipeForApps(server.Recipe); err != nil {
		return
	}
	k.server = server
	var seen room
	var looked time.Time
	k.accounts = map[string]*account{}
	for wait.For(ctx, worker.Align(roomPace)) == nil {
		if !runsHere() {
			clear(k.accounts)
			k.refused.Store(nil)
			looked = time.Time{}
			continue
		}
		due := time.Since(looked) >= lookPace
		if !due && len(k.accounts) == 0 {
			continue
		}
		now, err := k.room()
		change := now.open + now.reserve - seen.open - seen.reserve
		if err != nil || !due && max(change, -change) < k.noticed(now) {
			continue
		}
		seen, looked = now, time.Now()
		k.complain(k.look(ctx, now))
	}
}

// noticed spares a busy colony the looks, as long as no limit is near.
func (k *Allocator) noticed(r room) int64 {
	if k.hasQuotas {
		return noticedBytes
	}
	return max(noticedBytes, r.open/noticedPart)
}

// complain says each failure once. The next look tries again.
func (k *Allocator) complain(err error) {
	text := fmt.Sprint(err)
	if err != nil && text != k.failure && !errors.Is(err, context.Canceled) {
		k.Say("cannot look after the applications' shares: " + text)
	}
	k.failure = text
}

// room relies on df, which counts the reserve only in a service's directory.
func (k *Allocator) room() (room, error) {
	var outside, inside syscall.Statfs_t
	err := errors.Join(syscall.Statfs(k.Mount, &outside), syscall.Statfs(k.Mount+k.server.Path, &inside))
	open := int64(outside.Bavail) * int64(outside.Bsize)
	all := int64(inside.Bavail) * int64(inside.Bsize)
	return room{open: min(open, all), reserve: max(0, all-open)}, err
}

func (k *Allocator) look(ctx context.Context, r room) error {
	ctx, cancel := context.WithTimeout(ctx, lookDeadline)
	defer cancel()
	apps, err := k.apps(ctx)
	if err != nil {
		return err
	}
	var usage map[string]Usage
	if len(apps) > 0 {
		err = k.send(ctx, request(Measure, *k.server, apps[0].Database, ""), &usage)
	}
	if err != nil {
		return err
	}
	var refused []spec.ExceededLimit
	var failures []error
	k.hasQuotas = false
	for _, app := range apps {
		u, exists := usage[app.Database.Name]
		if exists {
			found, err := k.keep(ctx, &app, u, r)
			refused = append(refused, found...)
			failures = append(failures, err)
		}
	}
	k.refused.Store(&refused)
	return errors.Join(failures...)
}

func (k *Allocator) apps(ctx context.Context) (own []spec.App, _ error) {
	all, err := registry.ListJSON[spec.App](ctx, k.Colony, registry.Apps)
	for _, a := range all {
		if a.Database != nil && a.Database.Server == k.server.Path && a.Database.Recipe == k.server.Recipe {
			own = append(own, a)
		}
	}
	return own, err
}

// keep holds or releases one application, and returns what the server refuses it.
func (k *Allocator) keep(ctx context.Context, app *spec.App, u Usage, r room) (refused []spec.ExceededLimit, _ error) {
	a := k.accounts[app.Database.Name]
	if a == nil {
		a = &account{size: u.Bytes}
		k.accounts[app.Database.Name] = a
	}
	grows := u.Bytes > a.size+noticedBytes
	overdraws := a.overdraws(u.Bytes, r)
	full, err := k.overQuota(ctx, app, u.Bytes)
	if overdraws && full == nil && err == nil {
		full = inReserve(app, u.Bytes)
	}
	hold := full != nil || err != nil && u.Held
	if hold != u.Held || hold && grows || u.Limit == 0 {
		share := request(Share, *k.server, app.Database, "")
		share.Hold = hold
		err = errors.Join(err, k.send(ctx, share, nil))
	}
	if full != nil {
		refused = append(refused, spec.ExceededLimit{App: app.Name, What: "writes", Problem: *full})
	}
	if u.Limit > 0 && u.Connections >= u.Limit {
		refused = append(refused, spec.ExceededLimit{App: app.Name, What: "connections", Problem: spec.Problem{
			Text: fmt.Sprintf("It has taken its whole share of %d", u.Limit),
			Do:   "If it leaks them, run: honeyant app restart " + app.Name + ". For a larger share, see: honeyant help app-databases#shares"}})
	}
	return refused, err
}

// inReserve is the problem of tables that grow into the colony's reserve.
func inReserve(app *spec.App, tables int64) *spec.Problem {
	return &spec.Problem{Text: fmt.Sprintf("Its tables have grown to %s, and the colony is nearly full", human.Size(tables)),
		Do: "Make room in the colony, or empty a table: honeyant app exec " + app.Name + " --db"}
}

// overQuota heeds only the quota of the application's own directory.
func (k *Allocator) overQuota(ctx context.Context, app *spec.App, tables int64) (*spec.Problem, error) {
	if !app.TablesCount {
		return nil, nil
	}
	var quotas []api.QuotaStatus
	dir := k.Mount + spec.AppDir(app.Name)
	err := api.QuotaLsMethod.Call(ctx, k.Colony.Call, api.PathRequest{Path: parse.EscapePath(dir)}, &quotas)
	if errors.Is(err, honeyant.NotExist) {
		return nil, nil
	}
	if err != nil || len(quotas) == 0 {
		return nil, err
	}
	q := quotas[len(quotas)-1]
	if !strings.HasSuffix(q.Path, spec.AppDir(app.Name)) || q.LimitBytes == 0 {
		return nil, nil
	}
	k.hasQuotas = true
	if q.UsedBytes+tables <= q.LimitBytes {
		return nil, nil
	}
	return &spec.Problem{Text: fmt.Sprintf("Its tables have %s and its files %s, and its quota is %s", human.Size(tables), human.Size(q.UsedBytes), human.Size(q.LimitBytes)),
		Do: fmt.Sprintf("Raise the quota: honeyant quota set %s SIZE. Or empty a table: honeyant app exec %s --db", shell.Word(dir), app.Name)}, nil
}

// send has Serve called as the server's user, whose locks root must not make.
func (k *Allocator) send(ctx context.Context, r Request, answer any) error {
	text, err := json.Marshal(r)
	if err != nil {
		return err
	}
	var said lastWords
	cmd := commandOf(ctx, k.server.UID, k.Mount+k.server.Path, []string{k.Program, StepArgument})
	cmd.Stdin, cmd.Stderr = bytes.NewReader(text), &said
	out, err := cmd.Output()
	if err != nil {
		return fmt.Errorf("%w: %s", err, &said)
	}
	if answer == nil {
		return nil
	}
	return json.Unmarshal(out, answer)
}
