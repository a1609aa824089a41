//go:build linux && !desk

// This file reports on a release for `deploy` and `app`. It says "live" only after the leader has
// seen the release work, and promises survival only by the leader's verdict.

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"github.com/honeyant/honeyant/api/accounts"
	"github.com/honeyant/honeyant/api/availability"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/hosting/deploy"
	"github.com/honeyant/honeyant/hosting/remote"
	"github.com/honeyant/honeyant/hosting/source"
)

// releaseReport is also the JSON of those commands.
type releaseReport struct {
	App     string                `json:"app"`
	Release int                   `json:"release"`
	Commit  string                `json:"commit,omitempty"`
	Live    bool                  `json:"live"`
	Change  spec.Change           `json:"change"`
	Sites   []siteState           `json:"sites"`
	Service *deploy.ListedService `json:"service,omitempty"`
	Logins  []accounts.Login      `json:"logins,omitempty"`
	Files   *deploy.Summary       `json:"files,omitempty"`

	Verdict *availability.Verdict `json:"verdict,omitempty"`

	gateways []spec.Machine
}

// tryRelease prints the progress of a change, and what comes of it.
func tryRelease(ctx context.Context, o *options, a *deploy.Application, change func() (deploy.Outcome, error)) error {
	began := time.Now()
	a.Changes.Waiting = tellOfStart(a)
	a.MakePrivateDir()
	out, err := change()
	if err != nil {
		return err
	}
	r := releaseReport{App: a.App.Name, Release: out.Release.Number, Live: controller.Works(out.Change), Change: out.Change, Sites: []siteState{}, Files: a.Summary}
	r.Commit = out.Release.Commit
	if !r.Live {
		showFailedRelease(ctx, o, a, out, began)
		showKeptData(os.Stderr, a.Current, out)
		if o.json {
			return errors.Join(command.PrintJSON(os.Stdout, r), command.Silent(command.Failed))
		}
		return command.Silent(command.Failed)
	}
	if err := r.survey(ctx, a); err != nil {
		return fmt.Errorf("release %d is live, but its state is not known; see `honeyant app ls`: %w", r.Release, err)
	}
	if !o.json {
		r.show(a, out)
	}
	r.tellOfFiles(ctx, a, out.Release)
	r.Logins, err = o.inviteVisitors(ctx, out.Release.Spec.Options.Login)
	if o.json {
		return errors.Join(err, command.PrintJSON(os.Stdout, r))
	}
	return err
}

// tellOfStart returns a controller.Client.Waiting.
func tellOfStart(a *deploy.Application) func() error {
	var since time.Time
	var slow bool
	return func() error {
		switch {
		case since.IsZero():
			since = time.Now()
			a.Say("Starting it, and watching its answers...")
		case !slow && time.Since(since) > slowStart/2:
			slow = true
			a.Say("The release is still being installed or started. To watch: honeyant app logs " + a.App.Name + " --follow")
		}
		return nil
	}
}

// survey waits for the certificates and the stand-bys, and then asks for the verdict.
func (r *releaseReport) survey(ctx context.Context, a *deploy.Application) error {
	b := siteClient{call: a.Call, mounts: []string{a.Mount}}
	stored, err := b.list(ctx)
	if err != nil {
		return err
	}
	var sites []siteChange
	for _, s := range stored {
		if s.Release.App == r.App {
			sites = append(sites, siteChange{site: s.Site, version: s.entry.Version})
		}
	}
	if len(sites) > 0 {
		r.gateways, err = b.await(ctx, readyPatience, sites, isSettled)
	}
	if err != nil {
		return err
	}
	if len(sites) > len(a.Live.Sites) {
		r.gateways = b.awaitNames(ctx, sites, r.gateways)
	}
	for _, c := range sites {
		r.Sites = append(r.Sites, stateOf(c.site, c.version, r.gateways))
	}
	at := servicePlace{mount: a.Mount, path: spec.AppDir(r.App)}
	service, err := registry.Client{Call: a.Call}.Get(ctx, spec.ServiceKey(at.path))
	if service.Version != 0 {
		r.Service = &deploy.ListedService{}
		addition := &serviceAddition{call: a.Call, at: at}
		addition.awaitStandbys(ctx, r.Service, service.Version)
		addition.awaitCopies(ctx, r.Service)
	}
	var judged deploy.ServiceOverview
	judged.AskVerdicts(ctx, a.Call)
	r.Verdict = judged.Status.Applications.Verdicts[r.App]
	return err
}

func siteURL(s spec.Site) string {
	if s.TLS() {
		return "https://" + s.Name
	}
	return fmt.Sprint("port ", s.Port())
}

func (r *releaseReport) show(a *deploy.Application, out deploy.Outcome) {
	var addresses []string
	for _, s := range r.Sites {
		addresses = append(addresses, siteURL(s.Site))
	}
	if len(addresses) == 0 && r.Service != nil && r.Service.Address != "" {
		addresses = append(addresses, r.Service.Address+", on every machine")
	}
	text := fmt.Sprintf("Release %d of %s is live", r.Release, r.App)
	if len(addresses) > 0 {
		text += " at " + listed(addresses)
	}
	if out.Repeated && a.IsLive() && !r.hasNewSite(a) {
		text = "Nothing has changed. " + text
	}
	command.Printf(os.Stdout, "%s\n", text)
	showOrigin(os.Stdout, a.Current, out.Release)
	if r.Commit != "" {
		command.Printf(os.Stdout, "It is commit %.7s.\n", r.Commit)
	}
	if r.Service != nil && r.Service.Copies != nil {
		showCopies(os.Stdout, r.App, r.Service.Copies, true)
	} else if r.Service != nil && r.Service.Name != "" {
		command.Printf(os.Stdout, "It runs on %s.\n", r.Service.Name)
	}
	showVerdict(os.Stdout, r.Verdict)
	showKeptData(os.Stdout, a.Current, out)
	if r.hasNewSite(a) {
		showRecords(r.Sites, r.gateways)
	}
	if len(r.Sites) > 0 {
		showSiteNotes(r.Sites, r.gateways)
	}
	if s := r.Service; s != nil {
		showLocalData(os.Stdout, s)
		showFailures(os.Stdout, &s.ServiceStatus)
		showUnable(os.Stdout, "it", s.Unable)
	}
}

// showOrigin names the release that a rollback has brought back, since its own number is a new one.
func showOrigin(w io.Writer, was, now *spec.ReleaseRecord) {
	if now.Cause.BackTo != 0 && (was == nil || was.Number != now.Number) {
		command.Printf(w, "It has the files of release %d again.\n", now.Cause.BackTo)
	}
}

func (r *releaseReport) hasNewSite(a *deploy.Application) bool {
	return slices.ContainsFunc(r.Sites, func(s siteState) bool {
		return !slices.ContainsFunc(a.Live.Sites, func(old spec.Site) bool { return old.Key() == s.Key() })
	})
}

// tellOfFiles says which files visitors get against a person's likely wish, and which they do not.
func (r *releaseReport) tellOfFiles(ctx context.Context, a *deploy.Application, live *spec.ReleaseRecord) {
	if len(r.Sites) == 0 {
		return
	}
	site, isNew := r.Sites[0].At(a.Mount), r.hasNewSite(a)
	if !isNew && a.Current != nil && a.Current.Files == live.Files && slices.Equal(a.Live.Sites[0].Rule().Published, site.Rule().Published) {
		return
	}
	if isNew || a.ChangesAccessRules(live) {
		warnOfFiles(ctx, site)
	}
	tellOfHidden(ctx, r.Sites[0].Site, a.Mount)
	if mark := a.ProjectMark(live); mark == source.Dockerfile {
		printWarning("The site's directory is published as static files, so visitors can download all of it. " +
			"To run its Dockerfile instead: honeyant app rm " + r.App + ", and deploy with --dockerfile. Or name the directory with the pages, such as --public dist.")
	} else if mark != "" {
		printWarning("The site's directory has a " + mark + ", so visitors can download a project's source. " +
			"Name the directory with the pages, such as --public dist.")
	}
}

// showKeptData names the ways to the data that a rollback has replaced.
func showKeptData(w io.Writer, was *spec.ReleaseRecord, out deploy.Outcome) {
	r := out.Release
	if r.Restored && r != was {
		command.Printf(w, "The data of just now are kept in the snapshot %s. To return to them: honeyant app rollback %s --before %d --data\n",
			spec.FilesSnapshot(r.App, r.Number), r.App, r.Number)
	}
	if out.CutOff != 0 {
		command.Printf(w, "An earlier attempt at this rollback failed. To restore the data from before that attempt: honeyant app rollback %s --before %d --data\n",
			r.App, out.CutOff)
	}
}

func showFailedRelease(ctx context.Context, o *options, a *deploy.Application, out deploy.Outcome, since time.Time) {
	r, name := out.Release, a.App.Name
	if out.Change.State == spec.Replaced {
		command.PrintText(os.Stderr, "", controller.Explain(out.Change))
		return
	}
	command.Printf(os.Stderr, "\nRelease %d of %s does not work.\n", r.Number, name)
	started := out.Migrated == nil || out.Migrated.Failure == ""
	if started { // else the migration's output stands above
		showLastLines(ctx, o, r, cmp.Or(out.Change.Began, since), out.Change)
	}
	for _, p := range out.Change.Why {
		command.PrintText(os.Stderr, command.Paint(os.Stderr, command.Warn, "! "), p.Text)
		if p.Do != "" {
			command.Printf(os.Stderr, "  %s\n", p.Do)
		}
	}
	switch {
	case out.Change.State != spec.TakenBack:
		command.Printf(os.Stderr, "\nThe application stays as it is. Fix the problem and deploy again, or stop the application: honeyant app rm %s\n", name)
	case !a.IsLive() && !started:
		command.Printf(os.Stderr, "\nThe application was not started. Fix the problem and deploy again.\n")
	case !a.IsLive() || out.Repeated:
		command.Printf(os.Stderr, "\nThe application's sites were taken back. Fix the problem and deploy again, or stop the application: honeyant app rm %s\n", name)
	default:
		showWayBack(ctx, a, out.Change)
	}
	tookBack := out.Change.State == spec.TakenBack && a.IsLive() && !out.Repeated
	if !showMigratedData(a, out) && tookBack && r.Spec.Kind != spec.StaticApp && r.Number != a.Live.Release.Number {
		command.Printf(os.Stderr, "All data stay. If it has spoilt them: honeyant app rollback %s --before %d --data\n", r.App, r.Number)
	}
	showHelpfulSteps(a, out)
}

// showHelpfulSteps is for the usual causes that a release's lines do not tell.
func showHelpfulSteps(a *deploy.Application, out deploy.Outcome) {
	r := out.Release
	if a.App.UID != 0 && a.App.Worked == 0 && !a.IsLive() {
		command.Printf(os.Stderr, "To look at the application's files, such as its own log: honeyant app exec %s\n", r.App)
	}
	changesCode := a.Current == nil || a.Current.Files != r.Files || a.App.Worked == 0
	if a.App.Database != nil && r.Spec.Migration.Line == "" && changesCode {
		command.Printf(os.Stderr, "If the release needs a database migration, add --migrate 'COMMAND'; see: honeyant help migrations\n")
	}
}

// showWayBack says that the earlier release runs only once it does.
func showWayBack(ctx context.Context, a *deploy.Application, failed spec.Change) {
	earlier := a.Live.Release.Number
	if err := a.AwaitEarlier(ctx); err != nil {
		command.Printf(os.Stderr, "\nIt was taken back, but release %d does not work yet:\n", earlier)
		a.Say(err.Error())
	} else if failed.Unvisited && failed.Beside.Number == earlier {
		command.Printf(os.Stderr, "\nIt was taken back before any visitor had reached it, and release %d serves on.\n", earlier)
	} else {
		command.Printf(os.Stderr, "\nIt was taken back, and release %d is live again.\n", earlier)
	}
}

// showLastLines prints what a release has written during its change.
func showLastLines(ctx context.Context, o *options, r *spec.ReleaseRecord, began time.Time, change spec.Change) {
	const searched, shown = 2000, 40
	const skew = time.Second // between the leader's clock and this one
	since := began
	if r.Spec.Kind != spec.PHPApp { // then the log says where the release begins
		since = r.Time.Add(-skew)
	}
	log, err := remote.NewClient(o.dir).Tail(ctx, remote.Target{App: r.App}, searched, since)
	if err != nil {
		return // the reasons below stand by themselves
	}
	if until := change.Ended; !until.IsZero() {
		log.Lines = slices.DeleteFunc(log.Lines, func(l remote.Line) bool { return l.Time.After(until.Add(skew)) })
	}
	words := log.WordsOf(r, began, shown)
	if len(words) == 0 {
		return
	}
	if beside := change.Beside.Number; beside != 0 { // both write to one log
		command.Printf(os.Stderr, "Its last lines, and any that release %d has written meanwhile:\n", beside)
	} else {
		command.Printf(os.Stderr, "Its last lines:\n")
	}
	for _, line := range words {
		command.Printf(os.Stderr, "  %s  %s\n", line.Machine, line.Text)
	}
	command.Printf(os.Stderr, "\n")
}
