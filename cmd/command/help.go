package command

import (
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/internal/ui/manual"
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
				return found.Help()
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

func (h Help) list(root *cobra.Command, all manual.Manual) error {
	if *h.JSON {
		return PrintJSON(os.Stdout, all)
	}
	if err := root.Help(); err != nil {
		return err
	}
	fmt.Printf("\nManual pages (%s help PAGE, or search by any words):\n", h.Program)
	for _, p := range all {
		fmt.Printf("  %-13s %s\n", p.Name, p.Title)
	}
	return nil
}

// show prints the page of that name, or lists what is found for the words.
func (h Help) show(all manual.Manual, words string) error {
	if p, ok := all.Find(words); ok {
		if *h.JSON {
			return PrintJSON(os.Stdout, p)
		}
		fmt.Printf("%s\n%s\n\n%s\n", p.Title, strings.Repeat("=", len(p.Title)), p.Text)
		return nil
	}
	const most = 6
	hits := all.Search(words)
	hits = hits[:min(most, len(hits))]
	if *h.JSON {
		return PrintJSON(os.Stdout, hits)
	}
	if len(hits) == 0 {
		fmt.Fprintf(os.Stderr, "No results for %q; %s help lists commands and pages.\n", words, h.Program)
		return Silent(Failed)
	}
	for _, hit := range hits {
		fmt.Printf("%-13s %s\n", hit.Page.Name, hit.Page.Title)
		if hit.Line != "" {
			PrintText(os.Stdout, "              ", hit.Line)
		}
	}
	fmt.Printf("\n%s help %s shows the first.\n", h.Program, hits[0].Page.Name)
	return nil
}
