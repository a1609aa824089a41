//go:build linux && !desk

package main

import (
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"golang.org/x/text/encoding/unicode"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/daemon/handlers"
	"github.com/honeyant/honeyant/filesystem/snapshot"
)

func giveInput(t *testing.T, text string) {
	t.Helper()
	file := t.TempDir() + "/input"
	err := os.WriteFile(file, []byte(text), 0o600)
	f, openErr := os.Open(file)
	if err := errors.Join(err, openErr); err != nil {
		t.Fatal(err)
	}
	was := os.Stdin
	os.Stdin = f
	t.Cleanup(func() {
		os.Stdin = was
		f.Close()
	})
}

func inEachEncoding(text string) []string {
	little, _ := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(text)
	big, _ := unicode.UTF16(unicode.BigEndian, unicode.UseBOM).NewEncoder().String(text)
	return []string{text, "\ufeff" + text, little, big}
}

func TestKeysOfDNSProvidersAsEditorsSaveThem(t *testing.T) {
	const secret = "c2VjcmV0c2VjcmV0c2VjcmV0"
	for kind, text := range map[string]string{
		spec.Cloudflare: secret + "\r\n",
		spec.RFC2136:    "key \"colony\" {\r\n\talgorithm hmac-sha256;\r\n\tsecret \"" + secret + "\";\r\n};\r\n",
	} {
		for _, input := range inEachEncoding(text) {
			giveInput(t, input)
			p := spec.DNSProvider{Kind: kind, Server: "ns.test"}
			if err := completeProvider(&p); err != nil || p.Secret != secret {
				t.Errorf("%q: %q, %v", input, p.Secret, err)
			}
		}
	}
}

func TestSeveralSecretsComeFromOneSavedFile(t *testing.T) {
	for _, input := range inEachEncoding("id\r\nkey\r\nrecovery\r\n") {
		giveInput(t, input)
		id, idErr := promptHidden("ID", "give it")
		key, keyErr := promptHidden("Key", "give it")
		last, err := command.Secret("-")
		if err := errors.Join(idErr, keyErr, err); err != nil || id+key+last != "idkeyrecovery" {
			t.Errorf("%q: %q, %q, %q, %v", input, id, key, last, err)
		}
	}
}

func TestCommandsSayWhatBecomesOfASecret(t *testing.T) {
	colonyOfUsers(t)
	giveInput(t, "my-secret \n")
	if said := complaints(t, command.Done, "user", "add", "anna", "--password-stdin"); !strings.Contains(said, "blank, which is a part of it") {
		t.Error(said)
	}
	giveInput(t, "secret \n")
	t.Setenv("SAVED", "secret ")
	for value, want := range map[string]string{"-": "blank, which is left out", "env:SAVED": "blank, which is left out", "@dm1n-secret!": "If this is the secret itself"} {
		said := complaints(t, command.Refused, "service", "add", "db", "--recipe", "redis", "--password", value)
		if !strings.Contains(said, want) || strings.Contains(said, "dm1n") {
			t.Errorf("%s: %s", value, said)
		}
	}
}

func TestALinkLastsAsItWasMeant(t *testing.T) {
	_, mount := colonyWithDrive(t)
	dir := mount + "/files"
	for text, days := range map[string]time.Duration{"1 month": 30, "1y": 365} {
		if l := addedLink(t, dir, "--for", text); l.Expires.Sub(l.Created) != days*24*time.Hour {
			t.Errorf("%s: %v", text, l.Expires)
		}
	}
	last := time.Now().AddDate(0, 2, 0)
	l := addedLink(t, dir, "--for", last.Format("2.1.2006"))
	if got := l.Expires.Local().Format("2006-01-02 15"); got != last.Format(time.DateOnly)+" 23" {
		t.Error(got)
	}
	later := last.AddDate(0, 0, 1).Format(time.DateOnly)
	shareCommand(t, command.Done, later, "extend", l.ID, "--for", later)
	for text, want := range map[string]string{"3M": "3min or 3mo", "3/4/2099": "3 April or 4 March", "2020-01-01": "in the past", "soon": "or the last day"} {
		for _, args := range [][]string{{"share", "add", dir, "--for"}, {"share", "extend", l.ID, "--for"}, {"token", "create", "--ttl"}} {
			if said := complaints(t, command.Refused, append(args, text)...); !strings.Contains(said, want) {
				t.Errorf("%q %s: %s", args, text, said)
			}
		}
	}
}

func TestNothingIsKeptForMinutesInsteadOfMonths(t *testing.T) {
	_, keep := snapshot.ParseSchedule("/", []string{"daily", "keep=3M"})
	_, trash := handlers.ParsePolicy([]string{"trash=3M"})
	_, after := handlers.ParsePolicy([]string{"tier=archive", "after=3M"})
	for _, err := range []error{keep, trash, after} {
		if err == nil || !strings.Contains(err.Error(), "3min or 3mo") {
			t.Error(err)
		}
	}
	for typed, stored := range map[string]string{"1y": "365d", "3 months": "90d", "48hrs": "2d", "4w": "4w", "2 Days": "2 Days", "7": "7"} {
		if s, err := snapshot.ParseSchedule("/", []string{"daily", "keep=" + typed}); err != nil || s.Keep != stored {
			t.Errorf("keep=%s is stored as %q, %v", typed, s.Keep, err)
		}
	}
}

func TestAShortTimeWithACapitalMStaysMinutes(t *testing.T) {
	alone(t)
	said := complaints(t, command.Refused, "run", "--one", "x", "--timeout", "90M", "--", "true")
	if !strings.Contains(said, "read as minutes") || !strings.Contains(said, "--timeout 1h30m") {
		t.Error(said)
	}
}

func TestCountsSwitchesAndSizesOfALink(t *testing.T) {
	_, mount := colonyWithDrive(t)
	add := []string{"share", "add", mount + "/files", "--collect"}
	for flag, want := range map[string]string{
		"--files=1,000": "at most 1000,", "--files=1.000": "at most 1000,", "--files=１ ０００": "at most 1000,", "--files=0x10": "at most 16,",
		"--size=500mb": "500 MB in all", "--size=2 GB": "2 GB in all", "--size=1.5G": "1.5 GiB in all",
	} {
		if said := complaints(t, command.Done, append(add, flag)...); !strings.Contains(said, want) {
			t.Errorf("%s: %s", flag, said)
		}
	}
	for flag, want := range map[string]string{
		"--files=1,5": "a whole number", "--files=99999999999999999999": "too large", "--password=secret": "--password-stdin", "--password-stdin=secret": "is a switch",
	} {
		if said := complaints(t, command.Refused, append(add, flag)...); !strings.Contains(said, want) || strings.Contains(said, "strconv") || strings.Contains(said, "secret") {
			t.Errorf("%s: %s", flag, said)
		}
	}
}

func TestACommandForAShellIsRefusedWithTheRightOne(t *testing.T) {
	dir := alone(t)
	for want, words := range map[string][]string{
		"-- sleep 1000":               {"sleep 1000"},
		"-- /bin/sh start":            {"/bin/sh start"},
		"-- env PORT=3000 sleep 1000": {"PORT=3000", "sleep", "1000"},
		"-- env HOME=/app sleep 1":    {"HOME=/app sleep 1"},
		"-- sh -c 'cd app && make'":   {"cd app && make"},
	} {
		for _, start := range [][]string{{"service", "add", dir, "--"}, {"run", "--one", dir, "--"}} {
			if said := complaints(t, command.Refused, append(start, words...)...); !strings.HasSuffix(said, want) {
				t.Errorf("%q: %s", words, said)
			}
		}
	}
	if err := errors.Join(os.WriteFile(dir+"/my", nil, 0o755), os.WriteFile(dir+"/my app", nil, 0o755)); err != nil {
		t.Fatal(err)
	}
	for _, program := range []string{"./my app", "/opt/only there/app", "only-there"} {
		if err := checkNoShellLine(dir, []string{program, "a b"}); err != nil {
			t.Error(err)
		}
	}
}
