package command

import (
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/honeyant/honeyant/internal/version"
)

// synonyms are the words that people know from other programs, by the word that a command has here.
var synonyms = map[string][]string{
	"ls":      {"list", "show"},
	"show":    {"get", "info"},
	"rm":      {"remove", "delete"},
	"remove":  {"rm", "delete"},
	"delete":  {"rm", "remove"},
	"revoke":  {"rm", "remove", "delete"},
	"forget":  {"rm", "remove", "delete"},
	"create":  {"add", "new"},
	"remind":  {"add"},
	"get":     {"show"},
	"label":   {"set"},
	"pace":    {"set"},
	"history": {"ls"},
	"ps":      {"ls"},
	"now":     {"add", "create"},
	"umount":  {"unmount"},
}

// addSynonyms lets c and its commands be called by synonyms that no neighbour has as its name, and
// finds typing errors.
func addSynonyms(c *cobra.Command) {
	c.SuggestionsMinimumDistance = 2
	taken := map[string]bool{}
	for _, sub := range c.Commands() {
		taken[sub.Name()] = true
		for _, alias := range sub.Aliases {
			taken[alias] = true
		}
	}
	for _, sub := range c.Commands() {
		for _, word := range synonyms[sub.Name()] {
			if !taken[word] {
				taken[word] = true
				sub.Aliases = append(sub.Aliases, word)
			}
		}
		addSynonyms(sub)
	}
}

// flagError names the flag that was probably meant.
func flagError(c *cobra.Command, err error) error {
	var unknown *pflag.NotExistError
	if !errors.As(err, &unknown) {
		return valueError(c, err)
	}
	flags := &cobra.Command{SuggestionsMinimumDistance: 2} // whose commands are named like the flags of c, for the same search
	add := func(f *pflag.Flag) {
		if !f.Hidden {
			flags.AddCommand(&cobra.Command{Use: f.Name, Run: func(*cobra.Command, []string) {}})
		}
	}
	c.Flags().VisitAll(add)
	like := flags.SuggestionsFor(unknown.GetSpecifiedName())
	if len(like) == 0 {
		return Usagef("%w; see: %s --help", err, c.CommandPath())
	}
	slices.Sort(like)
	return Usagef("%w (did you mean --%s?)", err, strings.Join(like, " or --"))
}

// line returns what the command version and the flag --version print.
func line(program string) string {
	return fmt.Sprintf("%s %s (%s %s/%s)\n", program, version.Text(), runtime.Version(), runtime.GOOS, runtime.GOARCH)
}

// Group is a part of the list of commands.
type Group struct {
	Title    string
	Commands []*cobra.Command
}

// AddGroups adds commands to c, which lists them in these parts and in this order.
func AddGroups(c *cobra.Command, groups ...Group) {
	cobra.EnableCommandSorting = false
	for _, g := range groups {
		c.AddGroup(&cobra.Group{ID: g.Title, Title: g.Title + ":"})
		for _, sub := range g.Commands {
			sub.GroupID = g.Title
			c.AddCommand(sub)
		}
	}
}
