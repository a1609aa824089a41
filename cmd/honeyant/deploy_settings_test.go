package main

import (
	"os"
	"os/exec"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/source"
)

const shopSettings = `name: shop
site: [shop.test]
command: node server.js
open-port: 25
allow-from: blog
include: config.php
dotenv: true
login: anna
data: app/uploads
exclude: [notes, '*.md']
header:
  - X-Frame-Options: DENY
worker:
  mail: node mail.js
  queue: node queue.js
targets:
  staging:
    site: staging.test
    worker: []
    exclude: drafts
`

// withSettings prepares a deploy of ./app, which has a settings file, and returns its colony too.
func withSettings(t *testing.T, text string, flags ...string) (r source.Request, colony string, err error) {
	t.Helper()
	t.Chdir(t.TempDir())
	t.Setenv("HOME", t.TempDir())
	t.Setenv("XDG_CONFIG_HOME", "")
	if err := os.Mkdir("app", 0o755); err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{"app/" + source.SettingsFile: text, "secret": "TOKEN=1"} {
		if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Symlink("../secret", "app/.env"); err != nil {
		t.Fatal(err)
	}
	var d deployFlags
	root := &cobra.Command{SilenceErrors: true, SilenceUsage: true}
	root.PersistentFlags().AddFlagSet(newRoot().PersistentFlags())
	c := d.command(&options{})
	c.RunE = func(cmd *cobra.Command, args []string) error {
		_, err := d.prepare(cmd, args)
		return err
	}
	root.AddCommand(c)
	root.SetArgs(append([]string{"deploy", "app"}, flags...))
	err = root.ExecuteContext(t.Context())
	return d.Request, root.Flag(colonyFlag).Value.String(), err
}

func TestTheSettingsFileMeansWhatItsFlagsDo(t *testing.T) {
	const shared = "--login anna --data app/app/uploads --exclude notes --exclude *.md "
	const production = shared + "--name shop --open-port=25 --allow-from blog --include config.php --dotenv --worker mail=node_mail.js --worker queue=node_queue.js "
	const deny, node = "--header X-Frame-Options:_DENY ", " -- node server.js"
	words := func(line string) (all []string) {
		for word := range strings.FieldsSeq(line) {
			all = append(all, strings.ReplaceAll(word, "_", " "))
		}
		return all
	}
	for typed, same := range map[string]string{
		"":                 production + deny + "--site shop.test" + node,
		"--target staging": shared + deny + "--name shop-staging --site staging.test --exclude drafts" + node,
		"--site b.test --exclude !notes --header x-frame-options:a -- ./b": production + "--site b.test --exclude !notes --header x-frame-options:a -- ./b",
		"--name shop":  production + deny + "--site shop.test" + node,
		"--name trial": shared + deny + "--name trial --worker mail=node_mail.js --worker queue=node_queue.js" + node,
		"--procfile":   production + deny + "--site shop.test --procfile",
	} {
		for _, text := range []string{shopSettings, "\ufeff" + strings.ReplaceAll(shopSettings, "\n", "\r\n")} {
			got, _, err := withSettings(t, text, words(typed)...)
			want, _, unread := withSettings(t, "", words(same)...)
			if err != nil || unread != nil || len(got.Manifest.Entries) > 0 {
				t.Fatalf("%q: %v, %v, %+v", typed, err, unread, got.Manifest)
			}
			for _, r := range []*source.Request{&got, &want} {
				r.Checkout = source.Checkout{}
				r.Source, r.Settings, r.Warn, r.Command = "", nil, nil, append([]string{}, r.Command...)
			}
			if !reflect.DeepEqual(got, want) {
				t.Errorf("with %q, the request is\n%+v, want\n%+v", typed, got, want)
			}
		}
	}
}

func TestRemovingALoginOpensNoTarget(t *testing.T) {
	const text = "{name: shop, login: '', targets: {staging: {site: staging.test}}}"
	for flag, removes := range map[string]bool{"--name=shop": true, "--name=trial": false, "--target=staging": false} {
		r, _, err := withSettings(t, text, flag)
		if err != nil || r.Named.Has("login") != removes || r.Settings.IsSecond() == removes {
			t.Errorf("with %s, the request is %+v: %v", flag, r, err)
		}
	}
}

func TestAFileWithoutANameKnowsItsApplicationByTheHostNames(t *testing.T) {
	for flags, includes := range map[string]int{"--name shop": 1, "--name shop --site shop.test": 1, "--name trial --site trial.test": 0} {
		r, _, err := withSettings(t, "{site: shop.test, include: config.php}", strings.Fields(flags)...)
		if err != nil || len(r.Include) != includes {
			t.Errorf("with %s, it includes %q: %v", flags, r.Include, err)
		}
	}
}

func TestAFaultySettingsFileIsRefusedWithItsLine(t *testing.T) {
	const staging = "targets:\n  staging:\n    "
	t.Setenv(colonyVariable, "")
	for _, c := range [][3]string{
		{"name: a\nlogn: anna", "", `line 2: unknown key "logn" (did you mean login?)`},
		{"name: a\n" + staging + "sites: b.test", "", `line 4: unknown key "sites" (did you mean site?)`},
		{"login:\n", "", `line 1: "login" has no value`},
		{"site: a.test\nsite: b.test", "", "line 2: \"site\" is in line 1 already"},
		{"db: [postgres, mariadb]", "", "takes one value"},
		{"spa: yes", "", "line 1: spa takes true or false"},
		{"exclude:\n  - !keep me", "", "line 2: put quotes"},
		{"worker:\n\tmail: a", "", "Indent with spaces"},
		{"name: a\n---\nlogin: anna", "", "second document"},
		{"env-file: ../secret", "", "holds no variables"},
		{"name: a\nenv:\n  A: b", "", "line 2: the file holds no variables"},
		{staging + "environment: [{A: b}]", "", "line 3: the file holds no variables"},
		{"changed: replace", "", "for one deploy"},
		{"data: ../secret", "", "inside"},
		{"colony: root@stranger", "", "does not know"},
		{"name: a\n" + staging + "colony: root@two", "", "none for the top level"},
		{shopSettings, "--target stage", "only staging"},
		{shopSettings, "--target=", "is empty"},
		{shopSettings, "--target staging --name shop", "cannot deploy shop"},
		{shopSettings, "--name shop-staging", "cannot deploy shop-staging"},
		{shopSettings, "--name shop-staging", "Replace --name shop-staging with --target staging"},
		{shopSettings, "--name shop-staging --site staging.test", "Replace --name shop-staging with --target staging"},
		{shopSettings, "--target staging --site SHOP.test", "cannot have shop.test"},
		{staging + "site: b.test", "--target staging", "no name for the target"},
		{staging + "name: b", "", "no name at its top level"},
	} {
		if _, _, err := withSettings(t, c[0], strings.Fields(c[1])...); err == nil || !strings.Contains(err.Error(), c[2]) {
			t.Errorf("%q with %q: want %q: %v", c[0], c[1], c[2], err)
		}
	}
}

func TestAnUncommittedTargetAsksForACommit(t *testing.T) {
	for _, committed := range []string{"index.html", source.SettingsFile} {
		dir := t.TempDir()
		const script = `cd "$1" && echo 'name: shop' >"$2" && git init -q && git add . &&
			git -c user.name=a -c user.email=a@example.org -c commit.gpgsign=false commit -qm one && echo "$3" >.honeyant.yaml`
		if out, err := exec.Command("sh", "-c", script, "sh", dir, committed, shopSettings).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		for target, want := range map[string]bool{"staging": true, "other": false} {
			var d deployFlags
			c := d.command(&options{})
			c.SetContext(t.Context())
			if err := c.ParseFlags([]string{dir, "--commit=HEAD", "--target", target}); err != nil {
				t.Fatal(err)
			}
			_, err := d.prepare(c, []string{dir})
			d.commit.Close()
			if err == nil || strings.Contains(err.Error(), "Commit that file") != want {
				t.Errorf("--target %s with only %s committed: %v", target, committed, err)
			}
		}
	}
}

func TestASettingsFileSendsNothingFromOutside(t *testing.T) {
	t.Setenv(colonyVariable, "root@one")
	const text = "dotenv: true\ncolony: root@one"
	if r, colony, err := withSettings(t, text); err != nil || r.Checkout.HasDotEnv || r.Checkout.DotEnv != nil || colony != "root@one" {
		t.Errorf("%+v goes to %q: %v", r.Checkout, colony, err)
	}
	if r, colony, err := withSettings(t, text, "--dotenv", "--colony=root@two"); err != nil || !r.Checkout.HasDotEnv || colony != "root@two" {
		t.Errorf("with the flags, %+v goes to %q: %v", r.Checkout, colony, err)
	}
}

// A new flag needs a `flag` tag on its field of spec.AppSpec, a line in SettingsOf, or a place in
// onceOnly.
func TestEachRememberedFlagIsPrintedAndReadAgain(t *testing.T) {
	full := spec.AppSpec{
		Sites: []string{":8080", "a.test"}, Internal: true, Public: "null", Private: source.Publish, Port: 80, DotEnv: true,
		Command: []string{"./a", "b c", "", "#d"}, OpenPorts: spec.PortList{"25", "30-40"}, AllowFrom: []string{"b"}, Checks: []string{"/up"},
		Workers: map[string]string{"a": `sh -c 'echo "a: b" # c'`}, Migration: spec.Migration{Line: "a\n  b", Container: "web", Live: true},
		AllVariables: true, InPlace: true, Kind: spec.CommandApp, Scale: map[string]int{"a": 2},
		Options: spec.SiteOptions{
			SPA: true, CleanURLs: true, NotFound: "/404.html", Headers: []string{"A: b, c", "Server:"}, Login: []string{"a", "b"},
			Deadline: 90, MaxUpload: 1234567, Caddy: []string{"handle /a {", "respond 404", "}"}, Publish: []string{"*", "a"},
		},
	}
	for field, value := range reflect.ValueOf(&full).Elem().Fields() {
		if field.Tag.Get("flag") != "" && value.Kind() == reflect.Bool {
			value.SetBool(true)
		} else if field.Tag.Get("flag") != "" && value.CanInt() {
			value.SetInt(-1)
		} else if field.Tag.Get("flag") != "" {
			value.SetString("a")
		}
	}
	app := spec.App{
		Name: "007", SharedTmp: true, Database: &spec.AppDatabase{Recipe: "postgres"},
		Roles: spec.PathRoles{Data: []string{"~"}, Code: []string{"a"}}, Exclude: []string{"*.md", "!/a"},
	}
	var all source.Section
	for _, s := range []spec.AppSpec{full, {Kind: spec.PHPApp}, {Kind: spec.ComposeApp}, {Procfile: true}} {
		settings := source.SettingsOf(app, s, "")
		all = append(all, settings...)
		file, err := source.ParseSettings([]byte(settings.Text(nil)))
		for _, setting := range settings {
			if got := strings.TrimSpace(strings.Join(file[""].Values(setting.Key), "\n")); err != nil || got != strings.Join(setting.Values, "\n") {
				t.Errorf("%s is read as %q from:\n%s%v", setting.Key, got, settings.Text(nil), err)
			}
		}
	}
	flags := newDeploy(&options{}).Flags()
	for _, s := range all {
		if err := checkSetting(flags, s); err != nil {
			t.Error(err)
		}
	}
	flags.VisitAll(func(f *pflag.Flag) {
		if !all.Has(f.Name) && !slices.Contains(slices.Concat(onceOnly, source.SecretKeys, []string{"trial", "redirect"}), f.Name) {
			t.Errorf("app settings never prints %s", f.Name)
		}
	})
}
