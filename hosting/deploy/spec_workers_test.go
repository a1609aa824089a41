package deploy

import (
	"fmt"
	"testing"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/source"
)

func (r *rig) hasProcesses(want string) {
	r.Helper()
	live, err := spec.CurrentRelease(r.Context(), r.store, "shop")
	r.ok(err)
	if got := fmt.Sprint(live.Spec.Kind, live.Spec.Command, live.Spec.Workers); got != want {
		r.Errorf("it runs %s, want %s", got, want)
	}
}

// packed returns a dry run of some files.
func (r *rig) packed(files string) *source.Request {
	request := &source.Request{DryRun: true}
	r.write(r.source, files)
	_, err := request.Pack(r.Context(), r.source)
	r.ok(err)
	return request
}

func workers(name, line string) source.Request {
	return source.Request{Workers: map[string]string{name: line}}
}

func TestWorkersAreRememberedRemovedAndRolledBack(t *testing.T) {
	play(t, func(r *rig) {
		r.deploy("index.php=1", php)
		r.refuses("index.php=1", workers("mail", "./mail --all"), "has no ./mail")
		r.refuses("index.php=1", workers("../x", "true"), "needs a name")
		r.deploy("index.php=1", workers("mail", "php mail.php"))
		r.deploy("index.php=2", workers("feed", "php feed.php"))
		r.hasProcesses("php[] map[feed:php feed.php mail:php mail.php]")
		r.deploy("index.php=2", workers("mail", ""))
		r.hasProcesses("php[] map[feed:php feed.php]")
		_, err := r.rollback(RollbackTarget{})
		r.ok(err)
		r.hasProcesses("php[] map[feed:php feed.php mail:php mail.php]")
	})
}

func TestALaterProcfileChangesNoKind(t *testing.T) {
	for _, c := range []struct {
		files   string
		request source.Request
		want    string
	}{
		{"index.html=1", source.Request{Sites: php.Sites}, "static[] map[]"},
		{"a=1", source.Request{Sites: php.Sites, Public: "."}, "static[] map[]"},
		{"index.php=1", php, "php[] map[]"},
		{"a=1", source.Request{Command: []string{"own"}}, "command[own] map[]"},
	} {
		play(t, func(r *rig) {
			r.deploy(c.files+" Procfile=unreadable", c.request)
			r.deploy(c.files+" Procfile=web:server", again)
			r.hasProcesses(c.want)
		})
	}
}

func TestEachDeployReadsTheProcfileUntilACommandIsGiven(t *testing.T) {
	play(t, func(r *rig) {
		r.refuses("Procfile=mail:send", source.Request{Sites: php.Sites}, "no line `web: COMMAND`")
		r.deploy("Procfile=web:server", source.Request{Sites: php.Sites})
		r.hasProcesses("command[server] map[]")
		r.deploy("Procfile=web:server|more;mail:send index.html=1", again)
		r.hasProcesses("command[sh -c server|more] map[mail:send]")
		r.refuses("Procfile=web:server", workers("mail", "send"), "change it instead")
		_, next, err := r.Begin(r.Context(), r.packed("Procfile=web:server;release:migrate"))
		if err != nil || next.Spec.Migration.Line != "migrate" {
			r.Errorf("%+v, %v", next, err)
		}
		r.refuses("a=1", again, "no Procfile any more")
		r.deploy("Procfile=web:server", source.Request{Command: []string{"own"}})
		r.deploy("Procfile=web:other", again)
		r.hasProcesses("command[own] map[mail:send]")
	})
}

func TestAProcfileMayHaveOnlyWorkers(t *testing.T) {
	play(t, func(r *rig) {
		r.refuses("Procfile=console:irb;release:migrate", again, "and no worker")
		r.refuses("Procfile=worker:bot index.html=1", again, "can run in several ways")
		r.deploy("Procfile=worker:bot", again)
		r.hasProcesses("command[sleep infinity] map[worker:bot]")
		r.deploy("Procfile=worker:bot;web:server", source.Request{Sites: php.Sites})
		r.hasProcesses("command[server] map[worker:bot]")
		r.refuses("Procfile=worker:bot", again, "which a site or a port needs")
	})
}

func TestOneOffLinesDoNotRunUnlessTheyAreWorkersAlready(t *testing.T) {
	play(t, func(r *rig) {
		r.deploy("a=1", source.Request{Command: []string{"own"}, Workers: map[string]string{"rake": "work"}})
		r.deploy("Procfile=web:server;console:irb;db_seed:fill;rake:work;test-runner:run", source.Request{UseProcfile: true})
		r.hasProcesses("command[server] map[rake:work test-runner:run]")
		r.says("does not start the Procfile's console and db-seed")
	})
}

func TestAWorkerRunsAsOftenAsAsked(t *testing.T) {
	r := newRigForCopies(t)
	runs := func(out Outcome, want string) {
		t.Helper()
		var names []string
		for _, w := range out.Release.Workers() {
			r.ok(w.JobID.Check())
			names = append(names, w.Name)
		}
		if got := fmt.Sprint(names); got != want {
			t.Errorf("it runs %s, want %s", got, want)
		}
	}
	const files = "Procfile=web:␣sh␣serve;mail:␣sh␣mail;feed:␣sh␣feed"
	r.deploy(files, source.Request{Sites: php.Sites})
	r.refuses(files, source.Request{Scale: map[string]int{"web": 2}}, "give --copies 2")
	r.refuses(files, source.Request{Scale: map[string]int{"post": 2}}, "none of its workers")
	runs(r.deploy(files, source.Request{Scale: map[string]int{"mail": 3}}), "[feed mail mail.2 mail.3]")
	runs(r.deploy(files, source.Request{Scale: map[string]int{"feed": 2}}), "[feed feed.2 mail mail.2 mail.3]")
	runs(r.deploy(files, source.Request{Scale: map[string]int{"mail": 1}}), "[feed feed.2 mail]")
	r.deploy("Procfile=web:␣sh␣serve", source.Request{})
	runs(r.deploy(files, source.Request{}), "[feed mail]")
}
