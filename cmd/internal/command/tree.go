package command

import (
	"os"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// treeCommand is hidden: manual pages are made from what it prints.
const treeCommand = "__tree"

// Tree is a command with all below it, as JSON.
type Tree struct {
	Use, Short, Long, Example string
	Flags, Persistent         []TreeFlag
	Commands                  []Tree
	Aliases                   []string `json:",omitempty"`
}

// TreeFlag is a flag of a Tree.
type TreeFlag struct{ Name, Shorthand, Usage, Type, Default string }

func newTree(root *cobra.Command) *cobra.Command {
	return &cobra.Command{Use: treeCommand, Short: "print all commands as JSON", Example: "  " + treeCommand, Hidden: true, Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error { return PrintJSON(os.Stdout, TreeOf(root)) }}
}

// TreeOf describes a command and the visible ones below it.
func TreeOf(c *cobra.Command) Tree {
	t := Tree{Use: c.Use, Aliases: c.Aliases, Short: c.Short, Long: c.Long, Example: c.Example, Flags: treeFlags(c.LocalNonPersistentFlags()), Persistent: treeFlags(c.PersistentFlags())}
	for _, sub := range c.Commands() {
		if !sub.Hidden {
			t.Commands = append(t.Commands, TreeOf(sub))
		}
	}
	return t
}

func treeFlags(s *pflag.FlagSet) (list []TreeFlag) {
	s.VisitAll(func(f *pflag.Flag) {
		if !f.Hidden {
			list = append(list, TreeFlag{f.Name, f.Shorthand, f.Usage, f.Value.Type(), f.DefValue})
		}
	})
	return list
}

// Command makes commands with the help and the flags of t, which all call run.
func (t Tree) Command(run func(*cobra.Command, []string) error) *cobra.Command {
	c := &cobra.Command{Use: t.Use, Aliases: t.Aliases, Short: t.Short, Long: t.Long, Example: t.Example}
	if t.Example != "" || len(t.Commands) == 0 { // else it is only a group
		c.RunE = run
	}
	for _, f := range t.Flags {
		if flag := c.Flags().VarPF(&anyValue{f.Type, f.Default}, f.Name, f.Shorthand, f.Usage); f.Type == "bool" {
			flag.NoOptDefVal = "true"
		}
	}
	for _, sub := range t.Commands {
		c.AddCommand(sub.Command(run))
	}
	return c
}

// anyValue is a flag that another program checks.
type anyValue struct{ kind, text string }

func (v *anyValue) Type() string          { return v.kind }
func (v *anyValue) String() string        { return strings.Trim(v.text, "[]") }
func (v *anyValue) Set(text string) error { v.text = text; return nil }
