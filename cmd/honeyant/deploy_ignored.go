// This file asks once whether to deploy a path that git ignores. There is no default, since either
// answer can do harm.

package main

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/hosting/source"
)

// readPatterns checks those of --exclude and --include.
func (d *deployFlags) readPatterns(dir string) error {
	for i, line := range d.Exclude {
		d.Exclude[i] = anchored(d.completedFrom(dir, "exclude", line), line)
	}
	for i, line := range d.Include {
		if strings.Trim(line, "./ ") == "" || line[0] == '!' || line[0] == '#' {
			return fmt.Errorf("--include %q: name a path inside %s, such as wp-config.php", line, dir)
		}
		d.Include[i] = anchored(d.completedFrom(dir, "include", line), line)
	}
	return nil
}

// tellOfUnmatched names each --include that may be mistyped.
func (d *deployFlags) tellOfUnmatched() {
	for _, line := range d.typedItems("include", d.Include) {
		p, _ := source.ParsePatterns(".", line) // Pack has checked it
		isDotEnv := d.Checkout.HasDotEnv && p.Match(source.EnvFile, false)
		if !isDotEnv && !slices.ContainsFunc(d.Manifest.Entries, func(e manifest.Entry) bool { return p.Match(e.Path, e.IsDir()) }) {
			printWarning("Nothing in the directory matches --include " + line + ".")
		}
	}
}

// askOfIgnored adds the person's answers to the flags.
func (d *deployFlags) askOfIgnored(unnamed source.Unnamed) error {
	for line := range strings.Lines(unnamed.List()) {
		command.Printf(os.Stderr, "%s\n", strings.TrimSuffix(line, "\n"))
	}
	command.PrintText(os.Stderr, "", "The application can read what you send, and visitors may get it if it is a page, a picture or a document. "+
		"The colony remembers your answers. For uploads, stop here and add --data PATH.")
	for _, p := range unnamed {
		fmt.Fprintf(os.Stderr, "Send %s? [y/n] ", command.Clean(p.Pattern))
		line, _ := command.ReadLine(os.Stdin) // the end of the input is no answer
		switch strings.ToLower(strings.TrimSpace(line)) {
		case "y", "yes":
			d.Include = append(d.Include, p.Pattern)
		case "n", "no":
			d.Exclude = append(d.Exclude, p.Pattern)
		default:
			return command.Usage(unnamed)
		}
	}
	return nil
}
