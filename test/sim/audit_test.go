package sim_test

import (
	"errors"
	"log/slog"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/daemon/handlers"
	"github.com/honeyant/honeyant/filesystem/snapshot"
	"github.com/honeyant/honeyant/test/sim"
)

// colonyLog is what all machines have logged.
type colonyLog struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *colonyLog) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

func (l *colonyLog) matches(pattern string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return regexp.MustCompile(pattern).MatchString(l.text.String())
}

func (b *inbox) has(text string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return strings.Contains(b.text, text)
}

func TestRemovedSafeguardsAreLoggedElsewhereAndTold(t *testing.T) {
	box, log := newInbox(t), new(colonyLog)
	o := sim.Options{Nodes: 4, Tune: onlyMounts("n1", "n2", "n3"), Log: slog.NewTextHandler(log, nil)}
	sim.Run(t, o, func(c *sim.Cluster) {
		web, leader := c.Host(4), c.Leader()
		policy := func(on *sim.Host, word string) {
			succeed(c, on.Command("policy.set", handlers.PolicyRequest{Path: "/", InVolume: true, Set: []string{word}}, nil))
		}
		logged := func(caller *sim.Host, text string) string {
			t.Helper()
			text = caller.ID.String() + " " + text
			if !log.matches("audit: " + text + ".* at=n[^" + caller.ID.String()[1:] + "]") {
				t.Errorf("no other machine has logged %q", text)
			}
			return text
		}
		told := func(caller *sim.Host, text string) {
			t.Helper()
			if !box.has(logged(caller, text)) {
				t.Errorf("nobody was told %q", text)
			}
		}
		logged(web, "joined as n4 .* with the token hat1-.{6} of n")
		change(t, c, alerts.SetRequest{Set: []string{"webhook=" + box.URL + "/SECRET"}})
		awaitTrash(c)
		policy(web, "trash=90d")
		policy(web, "copies=3")
		succeed(c, web.Command("snapshot.begin", snapshot.Request{Path: "/", Name: "monday"}, nil))
		succeed(c, leader.Command("store.key", nil, nil))
		logged(leader, "read the recovery key")
		sim.Sleep(30 * time.Second)
		if n, all := box.count(""); n > 0 {
			t.Errorf("told of new safeguards: %q", all)
		}

		succeed(c, web.Command("snapshot.rm", snapshot.Request{Name: "monday"}, nil))
		sim.Sleep(15 * time.Second)
		told(web, "removed the snapshot monday")
		for range 10 {
			succeed(c, web.Command("trash.empty", nil, nil))
		}
		policy(web, "trash=1h")
		policy(leader, "copies=2")
		c.Kill(leader.ID) // before the next message is due
		c.Start(leader.ID)
		c.Settle()
		sim.Sleep(80 * time.Second) // the gap between messages, and the next look
		told(web, "emptied the trash of /")
		told(web, "set the policy of / to trash=1h")
		told(leader, "set the policy of / to copies=2")
		if n, all := box.count("begins safeguard"); n != 2 || !box.has("and 9 more") || status(c).Health != "ok" {
			t.Errorf("told %q; status: %q", all, status(c).Summary)
		}

		succeed(c, web.Command("worker.pause", handlers.WorkerRequest{Name: "alerts"}, nil))
		told(web, "paused the job alerts")
		policy(web, "trash=off")
		err := web.Command("alerts.set", alerts.SetRequest{Set: []string{"webhook=off", "disk=SECRET"}}, nil)
		if !errors.Is(err, honeyant.Invalid) || box.has("alert channel") {
			t.Errorf("a refused change: %v", err)
		}
		succeed(c, web.Command("alerts.set", alerts.SetRequest{Set: []string{"webhook=off"}}, nil))
		told(web, "changed or removed the alert channel webhook")
		told(web, "set the policy of / to trash=off")
		if log.matches(`SECRET|hat1-\w{7}|no command does`) {
			t.Error("the log has a secret, or suspects a daemon's own work")
		}
	})
}
