//go:build linux && !desk

package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/capacity/advice"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/cmd/internal/costs"
	"github.com/honeyant/honeyant/cmd/internal/status"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/internal/parse"
)

func newAlerts(o *options) *cobra.Command {
	c := &cobra.Command{
		Use:   "alerts",
		Short: "Show alerts, and choose where they are sent",
		Long: "Lists active alerts, recent messages and channels. The colony checks itself every ten " +
			"seconds and alerts you within a minute when:\n" +
			"  - a machine is down, idle or throttled\n" +
			"  - a disk is failing or nearly full\n" +
			"  - files lack copies, or the metadata lacks a spare machine or a backup\n" +
			"  - cost or traffic exceeds your limit\n\n" +
			"You get a message when a problem starts, after a day, and when it ends. Without a channel, " +
			"alerts go only to the log of the leader's daemon.",
		Example: "  honeyant alerts\n  honeyant alerts set ntfy=new                                       # messages on your phone\n" +
			"  honeyant alerts set webhook=https://hooks.slack.com/services/...   # Slack, Discord, Mattermost, your own\n" +
			"  honeyant alerts test\n  honeyant price set all=lightsail/nano && honeyant alerts set budget=3000JPY\n  honeyant alerts remind 2027-01-10 \"tax filing\"",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			var r alerts.Report
			told := alerts.LsMethod.Query(cmd.Context(), o.client().Call, &r)
			if o.json {
				if told != nil {
					return told
				}
				return command.PrintJSON(os.Stdout, r)
			}
			var s api.Status
			if err := api.StatusMethod.Query(cmd.Context(), o.client().Call, &s); err != nil {
				return err
			}
			status.Health(os.Stdout, &s)
			if told != nil {
				return fmt.Errorf("alert history and channels are unavailable: %w", told)
			}
			status.Alerts(os.Stdout, &r)
			return nil
		},
	}
	ls := &cobra.Command{Use: "ls", Aliases: []string{"show"}, Short: "List alerts and channels", Example: "  honeyant alerts ls", Args: c.Args, RunE: c.RunE}
	c.AddCommand(ls, alertsSet(o), alertsTest(o), alertsPlan(o), alertsRemind(o), alertsForget(o))
	return c
}

// changeAlerts changes settings and shows them.
func changeAlerts(ctx context.Context, o *options, change alerts.SetRequest) error {
	return printAnswer(ctx, o, alerts.SetMethod, change, func(r alerts.Report) {
		status.AlertSettings(os.Stdout, &r)
	})
}

func alertsSet(o *options) *cobra.Command {
	return &cobra.Command{
		Use: "set NAME=VALUE...", Short: "Set channels and limits", Args: cobra.MinimumNArgs(1),
		Long: "Channels (NAME=off removes one):\n" +
			"  ntfy=new        create a topic on https://ntfy.sh, or give your topic's URL\n" +
			"  webhook=URL     POST JSON to Slack, Discord, Teams, Mattermost or your program\n" +
			"  mail=URL        smtp://USER:PASSWORD@mail.example.org:587/?to=me@example.org\n" +
			"  ping=URL        called every minute, so that a service such as healthchecks.io can tell " +
			"you when the whole colony is down\n\n" +
			"Limits:\n" +
			"  budget=3000JPY  monthly cost of all machines (default: none; see price set)\n" +
			"  disk=90%        disk usage (default 90%)\n" +
			"  idle=3d         idle time of a machine (default 3d)\n" +
			"  traffic=1TB     monthly traffic per machine (default: the plan's allowance)\n\n" +
			"Channel URLs are secrets: they are never shown, and backups have them encrypted. In place of a URL, " + command.SecretHelp + ".",
		Example: "  honeyant alerts set ntfy=new budget=3000JPY disk=85%\n  honeyant alerts set webhook=off\n  honeyant alerts set mail=@/root/mail-address",
		RunE: func(cmd *cobra.Command, args []string) error {
			topic := ""
			for i, word := range args {
				name, value, _ := strings.Cut(word, "=")
				if slices.Contains(alerts.WayNames(), name) {
					secret, err := command.Secret(value)
					if err != nil {
						return err
					}
					args[i] = name + "=" + secret
				}
				if strings.EqualFold(name, "traffic") {
					_, _ = command.ParseSize(value) // for its warning; the daemon refuses what is no size
				}
				if strings.EqualFold(name, "idle") {
					warnOfMonths(value)
				}
				if word == "ntfy=new" {
					topic = "honeyant-" + strings.ToLower(rand.Text()) // who knows it can read along
					args[i] = "ntfy=https://ntfy.sh/" + topic
				}
			}
			if err := changeAlerts(cmd.Context(), o, alerts.SetRequest{Set: args}); err != nil || topic == "" {
				return err
			}
			fmt.Fprintf(os.Stderr, "\nSubscribe to the topic %s in the ntfy app, or open https://ntfy.sh/%s\n"+
				"It is shown only once. Anyone who knows it can read your alerts.\n"+
				"To check delivery, run: honeyant alerts test\n", topic, topic)
			return nil
		},
	}
}

func alertsTest(o *options) *cobra.Command {
	return &cobra.Command{
		Use: "test", Short: "Send a test message to every channel", Args: cobra.NoArgs,
		Long:    "Exits with 1 if delivery fails on any channel, and with 2 if no channel is set.",
		Example: "  honeyant alerts test",
		RunE: func(cmd *cobra.Command, _ []string) error {
			results := map[string]string{}
			if err := alerts.TestMethod.Query(cmd.Context(), o.client().Call, &results); err != nil {
				return err
			}
			if len(results) == 0 {
				return command.Usagef("no channel is set; add one first, such as: honeyant alerts set ntfy=new")
			}
			failed := false
			for _, fault := range results {
				failed = failed || fault != ""
			}
			if o.json {
				if err := command.PrintJSON(os.Stdout, results); err != nil {
					return err
				}
			} else {
				for _, name := range alerts.WayNames() {
					if fault, ok := results[name]; ok && fault == "" {
						fmt.Printf("%s: delivered\n", name)
					} else if ok {
						fmt.Printf("%s: NOT delivered: %s\n", name, fault)
					}
				}
			}
			if failed {
				return command.Silent(command.Failed)
			}
			return nil
		},
	}
}

// alertsPlan is the older name of `price set`.
func alertsPlan(o *options) *cobra.Command {
	c := priceSet(o)
	c.Use, c.Short = "plan MACHINE=PLAN...", "Set what machines cost, as `price set` does"
	c.Example = strings.ReplaceAll(c.Example, "price set", "alerts plan")
	return c
}

func priceSet(o *options) *cobra.Command {
	return &cobra.Command{
		Use: "set MACHINE=PLAN...", Short: "Set what machines cost", Args: cobra.MinimumNArgs(1),
		Long: "PLAN is a plan from `honeyant price` or a monthly price. MACHINE is a name from `honeyant " +
			"node ls`, or all to set the default. Plans are detected automatically on some clouds, or " +
			"taken from `honeyant bench --plan`.",
		Example: "  honeyant price set all=lightsail/nano\n  honeyant price set n2=5.49EUR n3=off",
		RunE: func(cmd *cobra.Command, args []string) error {
			table, err := costs.Table(o.dir)
			if err != nil {
				return err
			}
			change := alerts.SetRequest{Plans: map[string]alerts.Plan{}}
			for _, word := range args {
				name, plan, ok := strings.Cut(word, "=")
				if !ok || name == "" || plan == "" {
					return command.Usagef("expected MACHINE=PLAN, such as all=lightsail/nano, not %q", word)
				}
				if change.Plans[name], err = planNamed(table, plan); err != nil {
					return err
				}
				if price := change.Plans[name].Monthly; price.Currency != "" && !o.json {
					command.Printf(os.Stderr, "%s: read as %s a month\n", name, price)
				}
			}
			return changeAlerts(cmd.Context(), o, change)
		},
	}
}

// planNamed is a plan of the price table or a price a month.
func planNamed(table *advice.Table, text string) (alerts.Plan, error) {
	if text == "off" {
		return alerts.Plan{}, nil
	}
	m, err := alerts.ParseMoney(text)
	if errors.As(err, new(*parse.Ambiguous)) {
		return alerts.Plan{}, command.Usage(err)
	}
	if err == nil {
		if _, err := table.Rates.Convert(m, "USD"); err != nil {
			return alerts.Plan{}, err
		}
		return alerts.Plan{Monthly: m}, nil
	}
	offer, err := table.Find(text)
	if err != nil {
		return alerts.Plan{}, err
	}
	if offer.Kind != api.KindVM {
		return alerts.Plan{}, command.Usagef("%s is not a machine; honeyant price --kind vm lists them", offer.Name())
	}
	return alerts.PlanOf(offer), nil
}

func alertsRemind(o *options) *cobra.Command {
	return &cobra.Command{
		Use: "remind DATE TEXT", Short: "Add a reminder", Args: cobra.MinimumNArgs(2),
		Long:    "DATE is 2027-01-10 (meaning 09:00) or \"2027-01-10 15:30\", in this machine's time zone.",
		Example: "  honeyant alerts remind 2027-01-10 \"tax filing\"\n  honeyant alerts remind \"2027-03-01 18:00\" \"the domain example.org runs out\"",
		RunE: func(cmd *cobra.Command, args []string) error {
			at, err := parseDate(args[0])
			if err != nil {
				return err
			}
			return changeAlerts(cmd.Context(), o, alerts.SetRequest{At: at, Remind: strings.Join(args[1:], " ")})
		},
	}
}

// morning is when a reminder without a time of day comes.
const morning = 9 * time.Hour

func parseDate(text string) (time.Time, error) {
	if t, err := time.ParseInLocation(time.DateOnly, text, time.Local); err == nil {
		return t.Add(morning), nil
	}
	for _, layout := range []string{"2006-01-02 15:04", "2006-01-02T15:04", time.RFC3339} {
		if t, err := time.ParseInLocation(layout, text, time.Local); err == nil {
			return t, nil
		}
	}
	day, err := parse.Date(text, 0)
	if errors.As(err, new(*parse.AmbiguousDate)) {
		return time.Time{}, command.Usage(err)
	}
	if len(day) == len(time.DateOnly) {
		return parseDate(day)
	}
	return time.Time{}, command.Usagef("%q is not a date: write 2027-01-10 or \"2027-01-10 15:30\"", text)
}

func alertsForget(o *options) *cobra.Command {
	return &cobra.Command{
		Use: "forget NUMBER", Short: "Remove a reminder", Args: cobra.ExactArgs(1),
		Example: "  honeyant alerts forget 2",
		RunE: func(cmd *cobra.Command, args []string) error {
			id, err := strconv.Atoi(args[0])
			if err != nil || id <= 0 {
				return command.Usagef("%q is not a reminder number; honeyant alerts lists them", args[0])
			}
			return changeAlerts(cmd.Context(), o, alerts.SetRequest{Forget: id})
		},
	}
}
