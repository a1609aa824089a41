package lifetime

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/storage/bucket/buckettest"
)

// loseQuorum destroys all machines but one voter, and follows the advice of its `status`. A
// promotion keeps only what the survivor has, so that gets all data, and the database rests.
func (l *life) loseQuorum() {
	l.honeyant("", "policy", "set", "/srv/colony", "copies="+strconv.Itoa(len(l.machines)))
	l.checkRows()
	l.rows.Pause()
	l.honeyant("", "backup", "now") // the followers catch up meanwhile
	l.awaitSpare()
	survivor := l.follower()
	l.awaitCopies()
	l.in.Destroy(slices.DeleteFunc(l.machines, func(m int) bool { return m == survivor })...)
	l.machines = []int{survivor}

	var line string
	l.awaitStatus(survivor, "the advice to promote", func(s *api.Status) error {
		line = promotion(s.Findings)
		if line == "" {
			return errors.New("there is none")
		}
		return nil
	})
	line = strings.Replace(line, "node promote", "node promote --yes", 1)
	out, err := l.in.Type(survivor, line)
	l.t.Logf("%s\n%s", line, out)
	if err != nil {
		l.t.Fatal(err)
	}
	s := l.awaitLeader()
	l.honeyant("", "mount", "--wait", "/srv/colony") // it comes a moment after the leader
	l.honeyant("", "policy", "set", "/srv/colony", "copies=2")
	for _, n := range members(&s) {
		if n.ID != s.Self {
			l.until("the removal of "+n.ID, func() error {
				l.honeyant("", "trash", "empty", "--yes") // files that were deleted before the policy lack a copy here
				_, err := l.in.Honeyant(survivor, "", "node", "remove", "--yes", n.ID)
				return err
			})
		}
	}
	l.rebuild()
}

// follower returns a machine that votes and does not lead.
func (l *life) follower() int {
	for _, m := range l.machines {
		s := l.awaitStatus(m, "a status", func(*api.Status) error { return nil })
		if slices.ContainsFunc(s.Nodes, func(n api.NodeStatus) bool { return n.ID == s.Self && n.Voter && !n.Leader }) {
			return m
		}
	}
	l.t.Fatal("no voter follows")
	return 0
}

// awaitCopies asks fsck, because the counts of `status` may be older than the policy.
func (l *life) awaitCopies() {
	l.until("all copies", func() error {
		out, err := l.in.Honeyant(l.machines[0], "", "fsck")
		if err != nil {
			return fmt.Errorf("%w: %s", err, out)
		}
		return nil
	})
}

// promotion returns the commands with which a finding's advice ends, if they promote.
func promotion(findings []api.Finding) string {
	for _, f := range findings {
		if f.Key == "outage" && strings.Contains(f.Do, "node promote") {
			return f.Do[strings.LastIndex(f.Do, ": ")+len(": "):]
		}
	}
	return ""
}

func (l *life) awaitLeader() api.Status {
	return l.awaitStatus(l.machines[0], "a leader", func(s *api.Status) error {
		if s.Leader == "" {
			return errors.New("there is none")
		}
		return nil
	})
}

// loseEverything follows doc/guides/disaster.md. The database commits until the machines end.
func (l *life) loseEverything() {
	bucket := []string{"s3://" + buckettest.Name + "/colony", "--endpoint", l.in.Serve(buckettest.New())}
	access := buckettest.Credentials.AccessKey + "\n" + buckettest.Credentials.SecretKey + "\n"
	l.honeyant(access, append([]string{"store", "add"}, bucket...)...)
	key := l.honeyant("", "store", "key")
	l.honeyant("", "policy", "set", "/srv/colony", "far="+buckettest.Name)
	l.checkRows()
	covered := l.awaitRecoveryPoint()
	l.checkRows()

	l.in.Destroy(l.machines...)
	l.rows.Pause()
	l.rows.rollBack(covered)
	l.in.InstallForRestore()
	l.machines = []int{0}
	l.t.Log(l.honeyant(access+key, append([]string{"backup", "restore", "--yes", "--from"}, bucket...)...))
	l.honeyant("", "daemon", "start")
	l.awaitLeader()
	l.giveUpTrash()
	l.rebuild()
}

// giveUpTrash ends the alarm about files that were deleted before the bucket had them. No other
// file may be lost.
func (l *life) giveUpTrash() {
	var out string
	l.until("fsck --give-up", func() (err error) {
		out, err = l.in.Honeyant(l.machines[0], "", "fsck", "--give-up", "--yes")
		return err
	})
	l.t.Log(out)
	if strings.Count(out, "lost: ") != strings.Count(out, "lost: /.trash/") {
		l.t.Fatal("files outside the trash are lost")
	}
}

// awaitRecoveryPoint returns how many rows the bucket has for certain. All machines have this
// process's clock.
func (l *life) awaitRecoveryPoint() (rows int) {
	committed := l.rows.Rows()
	now := time.Now()
	if out, err := l.in.Honeyant(l.machines[0], "", "backup", "now"); !strings.Contains(out, "verified on") { // the far copy may lag
		l.t.Fatalf("honeyant backup now: %v\n%s", err, out)
	}
	l.awaitStatus(l.machines[0], "a recovery point", func(s *api.Status) error {
		if len(s.Far) != 1 || s.Far[0].Partial || !s.Far[0].AsOf.After(now) {
			return fmt.Errorf("the far copies are %+v", s.Far)
		}
		return nil
	})
	return len(committed)
}

// rebuild makes a whole colony of the one machine that was promoted or restored.
func (l *life) rebuild() {
	l.grow(3)
	l.awaitSpare()
	l.in.StartDatabase()
	l.rows.Resume()
	l.checkRows()
	l.honeyant("", "losses", "ack")
	l.t.Log(l.honeyant("", "fsck", "--confirm-incarnation", "--yes"))
}
