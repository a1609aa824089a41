package command

import (
	"cmp"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/internal/manual"
)

// Help is a help command in place of cobra's: besides commands it knows the pages of a manual, and
// finds them by words.
type Help struct {
	Program string // as people call it: "honeyant gateway"
	Long    string
	Example string
	JSON    *bool
	Listed  func() (manual.Manual, error) // what a help without arguments lists
	Also    func() (manual.Manual, error) // what is found by name and words besides
}

// Command makes the command.
func (h Help) Command() *cobra.Command {
	return &cobra.Command{
		Use: "help [COMMAND | PAGE | CODE | WORDS]", Short: "Show or search the manual (English, 日本語)",
		Long: h.Long, Example: h.Example,
		RunE: func(cmd *cobra.Command, args []string) error {
			all, err := h.Listed()
			if err != nil {
				return err
			}
			if len(args) == 0 {
				return h.list(cmd.Root(), all)
			}
			if found, rest, err := cmd.Root().Find(args); err == nil && found != cmd.Root() && len(rest) == 0 {
				return h.command(found, all)
			}
			also, err := h.Also()
			if err != nil {
				return err
			}
			if args[0] == "search" && len(args) > 1 { // as many would say it
				args = args[1:]
			}
			return h.show(append(all, also...), strings.Join(args, " "))
		},
	}
}

// command prints a command's help, and names the page that shares its name.
func (h Help) command(c *cobra.Command, all manual.Manual) error {
	err := c.Help()
	if err == nil && c.Parent() == c.Root() {
		h.pointToGuide(all, c.Name())
	}
	return err
}

func (h Help) pointToGuide(all manual.Manual, subject string) {
	if name, ok := all.Guide(subject); ok {
		fmt.Printf("\nThe manual has more: %s help %s\n", h.Program, name)
	}
}

// manualWidth returns the columns for pages. In a pipe, a pager is the likely reader.
func manualWidth() int {
	const usual = 80
	return min(cmp.Or(Width(os.Stdout), usual), textWidth)
}

func (h Help) list(root *cobra.Command, all manual.Manual) error {
	groups := all.Contents()
	if *h.JSON {
		var pages manual.Manual
		for _, g := range groups {
			for _, p := range g.Pages {
				pages = append(pages, p.ForTerminal(manualWidth()))
			}
		}
		return PrintJSON(os.Stdout, pages)
	}
	if err := root.Help(); err != nil {
		return err
	}
	fmt.Printf("\nManual pages (%s help PAGE, or search by any words):\n", h.Program)
	for _, g := range groups {
		if g.Title != "" {
			fmt.Printf("\n%s:\n", g.Title)
		}
		width := 0
		for _, p := range g.Pages {
			width = max(width, len(p.Name))
		}
		for _, p := range g.Pages {
			fmt.Printf("  %-*s  %s\n", width, p.Name, p.Title)
		}
	}
	return nil
}

// show prints the page of that name, or else searches for the words.
func (h Help) show(all manual.Manual, words string) error {
	p, ok := all.Follow(words)
	if !ok {
		return h.search(all, words)
	}
	p = p.ForTerminal(manualWidth())
	if *h.JSON {
		return PrintJSON(os.Stdout, p)
	}
	fmt.Printf("%s\n%s\n\n%s\n", p.Title, strings.Repeat("=", len(p.Title)), p.Text)
	if !strings.Contains(p.Text, " help access/"+p.Name) { // some of the gateway's pages name it
		h.pointToGuide(all, p.Name)
	}
	return nil
}

func (h Help) search(all manual.Manual, words string) error {
	const most = 6
	hits := all.Search(words)
	hits = hits[:min(most, len(hits))]
	if *h.JSON {
		for i := range hits {
			hits[i].Page = hits[i].Page.ForTerminal(manualWidth())
		}
		return PrintJSON(os.Stdout, hits)
	}
	if len(hits) == 0 {
		fmt.Fprintf(os.Stderr, "No results for %q; %s help lists commands and pages.\n", words, h.Program)
		return Silent(Failed)
	}
	for _, hit := range hits {
		fmt.Printf("%-13s %s\n", hit.Page.Name, hit.Page.Title)
		if hit.Line != "" && hit.Line != hit.Page.Title {
			PrintText(os.Stdout, "              ", hit.Line)
		}
	}
	fmt.Printf("\n%s help %s shows the first.\n", h.Program, hits[0].Page.Name)
	return nil
}
