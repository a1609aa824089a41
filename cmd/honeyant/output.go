package main

import (
	"context"
	"fmt"
	"os"
	"strings"

	"github.com/honeyant/honeyant/cmd/command"
)

// confirm shows the plan and asks, unless yes. Without a terminal it refuses.
func confirm(plan string, yes bool) error {
	fmt.Fprintln(os.Stderr, plan)
	if yes {
		return nil
	}
	if !command.IsTerminal(os.Stdin) {
		return command.Usagef("nothing was changed; add --yes to confirm")
	}
	fmt.Fprint(os.Stderr, "Go ahead? [y/N] ")
	line, err := command.ReadLine(os.Stdin)
	if answer := strings.ToLower(strings.TrimSpace(line)); err != nil || answer != "y" && answer != "yes" {
		return command.Usagef("not done")
	}
	return nil
}

// printAnswer calls the daemon, and prints its answer as JSON or with inWords.
func printAnswer[T any](ctx context.Context, o *options, method string, params any, inWords func(T)) error {
	var answer T
	if err := o.client().Call(ctx, method, params, &answer); err != nil {
		return err
	}
	if o.json {
		return command.PrintJSON(os.Stdout, answer)
	}
	inWords(answer)
	return nil
}

// done says that something was carried out.
func (o *options) done(text string) error {
	if o.json {
		return command.PrintJSON(os.Stdout, map[string]bool{"done": true})
	}
	fmt.Println(text)
	return nil
}

func printWarning(text string) { command.PrintText(os.Stderr, "Warning: ", text) }
