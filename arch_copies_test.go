package honeyant_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

// shared lists what exists once, with a line that betrays a copy.
var shared = []struct {
	home, use string
	copy      *regexp.Regexp
	example   string
	except    []string // directories
}{
	{"internal/wait", "wait.Next or wait.Nth",
		regexp.MustCompile(`(?i)(min|max)\(2 ?\* ?[\w.\[\]]*(pause|wait|backoff|delay|poll)(\[\w+\])?[,+]|(pause|wait|backoff|delay) (\*= 2|<<)`),
		"pause = min(2*pause, time.Second)", nil},
	{"internal/human", "human.Size or human.Billed", regexp.MustCompile(`"[kK]i?B", "Mi?B"`), `[]string{"KiB", "MiB"}`, nil},
	{"internal/host/socket", "socket.Client", regexp.MustCompile(`DialContext\(\w+, "unix"`), `d.DialContext(ctx, "unix", path)`,
		[]string{"api"}}, // chooses between two sockets, for socket.Options.Dial
	{"meta/setting", "setting.Update", regexp.MustCompile(`PutSetting\{.*Compare: +true`), "&meta.PutSetting{Name: n, Compare: true}",
		[]string{"daemon/alerts", "storage/backup", "cluster"}}, // these swap once: a conflict means another leader
	{"internal/feature", "the feature's name",
		regexp.MustCompile(`(?:[lL]evel(?:\(\)|Of\(.*\))? (?:>=|<) |Since\(|NeedLevel\(.*, )[2-9]\b|wire\.(?:Longer|Third|Fourth|Fifth|Sixth|Seventh|Eighth|Ninth)\b`), "tx.Level >= 3", nil},
}

func TestOneOfEach(t *testing.T) {
	files := goFiles(t)
	for _, s := range shared {
		if !s.copy.MatchString(s.example) {
			t.Errorf("%s does not match %s", s.copy, s.example)
		}
		for _, f := range files {
			if isTest(f) || isTestPackage(f.dir) || f.dir == s.home || slices.Contains(s.except, f.dir) {
				continue
			}
			for i, line := range f.text {
				if code, _, _ := strings.Cut(line, "//"); s.copy.MatchString(code) {
					t.Errorf("%s:%d: use %s from %s", f.path, i+1, s.use, s.home)
				}
			}
		}
	}
}
