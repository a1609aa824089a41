// This file sets the flags of `deploy` from the settings file, so that one piece of code reads
// both. The file may be a stranger's: it names no local file, and no colony that is new here.

package main

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/hosting/source"
	"github.com/honeyant/honeyant/provision/fleet"
)

// onceOnly are the flags that answer for one deploy, or for one person's machine.
var onceOnly = []string{"changed", "commit", "dir", "dry-run", "help", installFlag, "json", "root-jobs", "target"}

// readSettings sets the flags that the file in dir has, unless the command line has them.
func (d *deployFlags) readSettings(cmd *cobra.Command, dir string) error {
	flags := cmd.Flags()
	file, err := source.ReadSettings(dir)
	switch {
	case err != nil:
		return err
	case flags.Changed("target") && d.target == "":
		return errors.New("--target is empty; name a target, or leave the flag out")
	case d.commit != nil && d.target != "" && isUncommitted(d.target, file, flags.Arg(0)):
		return fmt.Errorf("the target %s is in your %s, but not in commit %.7s. Commit that file, and deploy the new commit", d.target, source.SettingsFile, d.commit.ID)
	case file == nil && d.target != "":
		return fmt.Errorf("--target needs a %s in what is deployed; see: honeyant help repository#targets", source.SettingsFile)
	case file == nil:
		warnOfSettingsAbove(dir)
		return nil
	}
	if err := checkSettings(flags, file); err != nil {
		return err
	}
	typed := typedSettings(flags, d.Command)
	addsUp := func(key string) bool {
		return key != source.CommandKey && flags.Lookup(key).Value.Type() == "stringArray"
	}
	d.Settings, err = file.Choose(d.target, typed, addsUp)
	if err != nil {
		return err
	}
	if err := checkColonySetting(file, d.Settings); err != nil {
		return err
	}
	settings := d.Settings.FromFile
	for _, s := range typed { // a typed item comes last, since the last pattern decides
		if addsUp(s.Key) && settings.Has(s.Key) {
			_ = flags.Lookup(s.Key).Value.(pflag.SliceValue).Replace(nil) // texts cannot fail
			settings = append(slices.Clip(settings), s)
		}
	}
	for _, s := range settings {
		if err := d.set(flags, s); err != nil {
			return err
		}
	}
	tellOfSettings(d.Settings)
	return nil
}

// isUncommitted reports whether only the working directory has a target.
func isUncommitted(target string, committed source.Settings, dir string) bool {
	if _, found := committed[target]; found {
		return false
	}
	working, _ := source.ReadSettings(dir) // its faults do not count for a commit
	_, found := working[target]
	return found
}

func (d *deployFlags) set(flags *pflag.FlagSet, s source.Setting) error {
	if s.Key == source.CommandKey {
		d.Command = s.Values
		return nil
	}
	for _, value := range s.Values {
		err := flags.Set(s.Key, value)
		switch {
		case err != nil && flags.Lookup(s.Key).Value.Type() == "bool":
			return s.Errorf("%s takes true or false", s.Key)
		case err != nil:
			return s.Errorf("%s %q: %w", s.Key, value, errors.Unwrap(err))
		}
	}
	return nil
}

func typedSettings(flags *pflag.FlagSet, words []string) (typed source.Section) {
	flags.Visit(func(f *pflag.Flag) {
		values := []string{f.Value.String()}
		if list, ok := f.Value.(pflag.SliceValue); ok {
			values = list.GetSlice()
		}
		typed = append(typed, source.Setting{Key: f.Name, Values: values})
	})
	if len(words) > 0 {
		typed = append(typed, source.Setting{Key: source.CommandKey, Values: words})
	}
	return typed
}

// checkSettings judges the keys of all targets, so that a slip shows at the next deploy of any.
func checkSettings(flags *pflag.FlagSet, file source.Settings) error {
	for _, target := range slices.Sorted(maps.Keys(file)) {
		for _, s := range file[target] {
			if err := checkSetting(flags, s); err != nil {
				return err
			}
		}
	}
	return nil
}

func checkSetting(flags *pflag.FlagSet, s source.Setting) error {
	f := flags.Lookup(s.Key)
	switch {
	case slices.Contains(onceOnly, s.Key):
		return s.Errorf("%s is for one deploy; give --%[1]s on the command line", s.Key)
	case s.Key == source.CommandKey && len(s.Values) == 0:
		return s.Errorf("the command is empty")
	case s.Key == source.CommandKey:
	case f == nil:
		return s.Errorf("unknown key %q%s", s.Key, nearestKey(flags, s.Key))
	case len(s.Values) != 1 && !isRepeatable(f):
		return s.Errorf("%s takes one value, and no list", s.Key)
	}
	return nil
}

// isRepeatable asks the help too, since a flag that is a function has no type that tells.
func isRepeatable(f *pflag.Flag) bool {
	_, isList := f.Value.(pflag.SliceValue)
	_, isPorts := f.Value.(*openPortFlag)
	return isList || isPorts || strings.Contains(f.Usage, "may be repeated")
}

func nearestKey(flags *pflag.FlagSet, key string) string {
	keys := []string{source.CommandKey, source.TargetsKey}
	flags.VisitAll(func(f *pflag.Flag) {
		if !f.Hidden && !slices.Contains(onceOnly, f.Name) && !slices.Contains(source.SecretKeys, f.Name) {
			keys = append(keys, f.Name)
		}
	})
	for distance := range 3 {
		search := &cobra.Command{SuggestionsMinimumDistance: distance} // whose commands are named like the keys
		for _, name := range keys {
			search.AddCommand(&cobra.Command{Use: name, Run: func(*cobra.Command, []string) {}})
		}
		if like := search.SuggestionsFor(key); len(like) > 0 && key != "" && key != source.TargetsKey {
			return " (did you mean " + strings.Join(like, " or ") + "?)"
		}
	}
	return "; the keys are the flags of: honeyant deploy --help"
}

// checkColonySetting sends the directory to no machine that only the file names. It also keeps a
// section without a colony from going to that of another, which this machine may remember.
func checkColonySetting(file source.Settings, chosen *source.Chosen) error {
	machine, standing := chosen.FromFile.Value(colonyFlag), os.Getenv(colonyVariable)
	switch {
	case chosen.Typed.Has(colonyFlag) || chosen.Typed.Has("dir"):
		return nil
	case machine != "" && machine != standing && !fleet.Knows(fleet.Options{Remember: colonyFile()}, machine):
		return fmt.Errorf("%s names the colony of %q, which this machine does not know. If it is yours, name it with --colony. On one of its machines, add --dir %s",
			source.SettingsFile, machine, serviceDir)
	case machine != "" || standing != "":
		return nil
	}
	for _, target := range slices.Sorted(maps.Keys(file)) {
		if file[target].Has(colonyFlag) {
			return fmt.Errorf("%s names a colony for %s, but none for %s; add one, or give --colony", source.SettingsFile, source.TargetText(target), source.TargetText(chosen.Target))
		}
	}
	return nil
}

// tellOfSettings prints no value, since the output of a CI job may be public.
func tellOfSettings(chosen *source.Chosen) {
	var keys []string
	for _, s := range chosen.FromFile {
		if !slices.Contains(keys, s.Key) {
			keys = append(keys, s.Key)
		}
		if s.HasSecret(nil) {
			printWarning(s.Errorf("%s seems to hold a secret. Use a variable for that: honeyant help deploy#environment-variables-and-secrets", s.Key).Error())
		}
	}
	from := source.SettingsFile
	if chosen.Target != "" {
		from += ", for " + source.TargetText(chosen.Target)
	}
	if len(keys) > 0 {
		command.PrintText(os.Stderr, "", "From "+from+": "+spec.Listed(keys)+".")
	}
	for _, s := range chosen.Overruled {
		command.PrintText(os.Stderr, "", "The command line wins over the file's "+s.Key+".")
	}
	if len(chosen.Withheld) > 0 {
		command.PrintText(os.Stderr, "", "--name may mean another application, so this deploy does not use the file's "+spec.Listed(chosen.Withheld)+".")
	}
}

func warnOfSettingsAbove(dir string) {
	full, _ := filepath.Abs(dir) // Pack tells of that
	above := filepath.Join(filepath.Dir(full), source.SettingsFile)
	if _, err := os.Stat(above); err == nil {
		printWarning(above + " does not count, because it is not in the deployed directory. To use it, deploy its directory with --public " + filepath.Base(full) + ".")
	}
}

// completedFrom returns the directory that a shell may have put before a flag's path.
func (d *deployFlags) completedFrom(dir, flag, item string) string {
	if d.Settings.Lists(flag, item) {
		return "."
	}
	return dir
}

// typedItems leaves out those of the file, which a clone may rightly lack.
func (d *deployFlags) typedItems(flag string, items []string) []string {
	return slices.DeleteFunc(slices.Clone(items), func(item string) bool { return d.Settings.Lists(flag, item) })
}

// keepDotEnvInside lets only a typed --dotenv send a file from outside the directory.
func (d *deployFlags) keepDotEnvInside() {
	c := &d.Checkout
	if d.Settings == nil || d.Settings.Typed.Has("dotenv") || !c.HasDotEnv || !source.LeadsOutside(d.Source, source.EnvFile) {
		return
	}
	c.HasDotEnv, c.DotEnv, c.DotEnvError = false, nil, ""
	printWarning("Left out: .env, which is a link that leads out of the directory. To send it, add --dotenv.")
}
