package main

import (
	"context"
	"fmt"
	"os"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/internal/endpoint"
	"github.com/honeyant/honeyant/internal/loss"
)

// confirm shows the plan and asks, unless yes. Without a terminal it refuses.
func confirm(plan string, yes bool) error { return acceptLoss(loss.Loss{What: plan, Named: yes}) }

// acceptLoss precedes each step of a command that discards data.
func acceptLoss(l loss.Loss) error {
	person := loss.Person{Say: func(text string) { fmt.Fprintln(os.Stderr, text) }}
	if command.IsTerminal(os.Stdin) {
		person.Agrees = agrees
	}
	if err := person.Accept(l); err != nil {
		return command.Usagef("%s", honeyant.Plain(err))
	}
	return nil
}

func agrees() bool {
	fmt.Fprint(os.Stderr, "Go ahead? [y/N] ")
	line, err := command.ReadLine(os.Stdin)
	answer := strings.ToLower(strings.TrimSpace(line))
	return err == nil && (answer == "y" || answer == "yes")
}

// printAnswer calls the daemon, and prints its answer as JSON or with inWords.
func printAnswer[P, T any](ctx context.Context, o *options, method endpoint.Method[P, T], request P, inWords func(T)) error {
	var answer T
	if err := method.Call(ctx, o.client().Call, request, &answer); err != nil {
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
