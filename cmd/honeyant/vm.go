package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/admin"
	"github.com/honeyant/honeyant/cmd/command"
	"github.com/honeyant/honeyant/config"
	"github.com/honeyant/honeyant/internal/ui/typed/saved"
	"github.com/honeyant/honeyant/internal/ui/typed/sheet"
	"github.com/honeyant/honeyant/vm"
)

func newVM(o *options) *cobra.Command {
	c := &cobra.Command{
		Use: "vm", Short: "Rent machines at a provider",
		Long: "Manages machines at Amazon Lightsail and DigitalOcean. It uses your existing credentials " +
			"and does not store them:\n" +
			"  Lightsail     AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, AWS_PROFILE, ~/.aws\n" +
			"  DigitalOcean  DIGITALOCEAN_ACCESS_TOKEN, or doctl's configuration",
	}
	c.AddCommand(vmList(o), vmPlans(o), vmCreate(o), vmDelete(o))
	return c
}

const noAccount = "no credentials found: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY (Lightsail), or DIGITALOCEAN_ACCESS_TOKEN"

// accounts opens the provider named, or all for which there are credentials.
func accounts(ctx context.Context, only string) (all []vm.Provider, err error) {
	if !slices.Contains([]string{"", "lightsail", "digitalocean"}, only) {
		return nil, command.Usagef("--provider must be lightsail or digitalocean, not %q", only)
	}
	if only == "lightsail" || only == "" && knowsAWS() {
		p, err := openLightsail(ctx)
		if err != nil {
			return nil, err
		}
		all = append(all, p)
	}
	if token := digitalOceanToken(); only == "digitalocean" || only == "" && token != "" {
		if token == "" {
			return nil, command.Usagef("there is no token for DigitalOcean: set DIGITALOCEAN_ACCESS_TOKEN, or run `doctl auth init`")
		}
		p, err := openDigitalOcean(token, os.Getenv("DIGITALOCEAN_API_URL"))
		if err != nil {
			return nil, err
		}
		all = append(all, p)
	}
	if len(all) == 0 {
		return nil, command.Usagef("%s", noAccount)
	}
	return all, nil
}

// account returns the one provider to rent from.
func account(ctx context.Context, only string) (vm.Provider, error) {
	all, err := accounts(ctx, only)
	if err != nil {
		return nil, err
	}
	if len(all) > 1 {
		return nil, command.Usagef("choose --provider %s or %s: there are credentials for both", all[0].Name(), all[1].Name())
	}
	return all[0], nil
}

// knowsAWS reports whether a person has set AWS up here. Asking the library would ask the network
// too.
func knowsAWS() bool {
	for _, name := range []string{"AWS_ACCESS_KEY_ID", "AWS_PROFILE", "AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", "AWS_CONTAINER_CREDENTIALS_FULL_URI", "AWS_SHARED_CREDENTIALS_FILE"} {
		if os.Getenv(name) != "" {
			return true
		}
	}
	home, err := os.UserHomeDir()
	return err == nil && (existing(home+"/.aws/credentials") != "" || existing(home+"/.aws/config") != "")
}

func digitalOceanToken() string {
	for _, name := range []string{"DIGITALOCEAN_ACCESS_TOKEN", "DIGITALOCEAN_TOKEN"} {
		if token := saved.Env(name); token != "" {
			return token
		}
	}
	dir, err := os.UserConfigDir()
	if err != nil {
		return ""
	}
	text, err := os.ReadFile(filepath.Join(dir, "doctl", "config.yaml"))
	if err == nil {
		text, err = sheet.Text(text)
	}
	if err != nil {
		return ""
	}
	return doctlToken(strings.ReplaceAll(string(text), "\r", "\n"))
}

// doctlToken returns the token that doctl uses: that of the context that `doctl auth switch` has
// chosen.
func doctlToken(text string) string {
	values, above := map[string]string{}, ""
	for line := range strings.Lines(text) {
		name, value, ok := strings.Cut(strings.TrimSpace(line), ":")
		if !ok || strings.HasPrefix(name, "#") {
			continue
		}
		value = strings.Trim(strings.TrimSpace(value), `"'`)
		if line[0] != ' ' {
			above = name
			values[name] = value
			continue
		}
		values[above+"/"+strings.Trim(name, `"'`)] = value
	}
	if chosen := values["context"]; chosen != "" && chosen != "default" {
		return values["auth-contexts/"+chosen]
	}
	return values["access-token"]
}

// rented is every machine of these accounts. What could not be asked is told on stderr; nothing at
// all is an error.
func rented(ctx context.Context, providers []vm.Provider) (all []vm.VM, err error) {
	var faults []error
	for _, p := range providers {
		list, err := p.List(ctx)
		all = append(all, list...)
		if err != nil {
			faults = append(faults, err)
		}
	}
	if err := errors.Join(faults...); err != nil {
		if len(all) == 0 {
			return nil, err
		}
		fmt.Fprintln(os.Stderr, "honeyant: the list is incomplete:", honeyant.Plain(err))
	}
	return all, nil
}

// colony is what the daemon of this machine knows of the nodes.
type colony struct {
	admin.Status
	at map[string][]netip.Addr // by node ID
}

// findColony asks the daemon here. Without a colony here the answer is nil.
func findColony(ctx context.Context, o *options) (*colony, error) {
	c := &colony{at: map[string][]netip.Addr{}}
	if err := o.client().Call(ctx, "status", nil, &c.Status); err != nil {
		if _, missing := os.Stat(config.Layout(o.dir).Identity()); errors.Is(missing, os.ErrNotExist) && admin.Unreachable(err) {
			return nil, nil
		}
		return nil, err
	}
	for _, n := range c.Nodes {
		host, _, err := net.SplitHostPort(n.Address)
		if err != nil {
			continue
		}
		if c.at[n.ID] = vm.Addresses(host); c.at[n.ID] == nil { // a name
			look, cancel := context.WithTimeout(ctx, 3*time.Second)
			c.at[n.ID], _ = net.DefaultResolver.LookupNetIP(look, "ip", host) // unknown: its name is left to compare
			cancel()
		}
	}
	return c, nil
}

// nodeOf returns the node that runs on a machine: the one with an address of it, or with its name,
// or the host name that AWS gives. Several machines can have one address, behind address
// translation or in private networks that know nothing of each other: then the name decides.
func (c *colony) nodeOf(m vm.VM) (admin.NodeStatus, bool) {
	if c == nil {
		return admin.NodeStatus{}, false
	}
	there := func(n admin.NodeStatus) bool { return slices.ContainsFunc(c.at[n.ID], m.Has) }
	called := func(n admin.NodeStatus) bool {
		return n.Name == m.Name || slices.ContainsFunc(m.Private, func(a netip.Addr) bool { return n.Name == "ip-"+strings.ReplaceAll(a.String(), ".", "-") })
	}
	both := func(n admin.NodeStatus) bool { return there(n) && called(n) }
	for _, same := range []func(n admin.NodeStatus) bool{both, there, called} {
		if i := slices.IndexFunc(c.Nodes, same); i >= 0 {
			return c.Nodes[i], true
		}
	}
	return admin.NodeStatus{}, false
}

// self returns the node of this machine.
func (c *colony) self() (admin.NodeStatus, error) {
	if c == nil {
		return admin.NodeStatus{}, command.Usagef("this machine is not in a colony; run this on a member, or run honeyant init and honeyant serve first")
	}
	i := slices.IndexFunc(c.Nodes, func(n admin.NodeStatus) bool { return n.ID == c.Self })
	if i < 0 || c.Leader == "" {
		return admin.NodeStatus{}, honeyant.E("vm", honeyant.Unavailable, "", errors.New("the colony cannot accept new machines now; see honeyant status"))
	}
	return c.Nodes[i], nil
}

func vmPlans(o *options) *cobra.Command {
	var provider, region string
	var money priceOptions
	c := &cobra.Command{
		Use: "plans", Short: "List a provider's plans and prices", Args: cobra.NoArgs,
		Long:    "Fetches current plans from the provider. `honeyant price` compares providers using a built-in table.",
		Example: "  honeyant vm plans --provider lightsail --region eu-central-1\n  honeyant vm plans --currency JPY",
		RunE: func(cmd *cobra.Command, _ []string) error {
			_, unit, err := money.load(o)
			if err != nil {
				return err
			}
			p, err := account(cmd.Context(), provider)
			if err != nil {
				return err
			}
			plans, err := p.Plans(cmd.Context(), region)
			if err != nil {
				return err
			}
			slices.SortStableFunc(plans, func(a, b vm.Plan) int { return int(100 * (a.Monthly.Amount - b.Monthly.Amount)) })
			if o.json {
				return command.PrintJSON(os.Stdout, plans)
			}
			var rows [][]string
			for _, plan := range plans {
				price, err := unit.Of(plan.Monthly)
				if err != nil {
					return err
				}
				note := ""
				if plan.OnlyIPv6 {
					note = "no public IPv4"
				}
				rows = append(rows, []string{plan.Name, plan.ID, fmt.Sprint(plan.VCPU), fmt.Sprint(plan.MemoryGB), fmt.Sprint(plan.DiskGB), price.String(), note})
			}
			command.PrintTable(os.Stdout, []string{"plan", "id", "vcpu", "GB memory", "GB disk", "a month", ""}, rows)
			return nil
		},
	}
	c.Flags().StringVar(&provider, "provider", "", "lightsail or digitalocean (default: the one with credentials here)")
	c.Flags().StringVar(&region, "region", "", "region, such as eu-central-1 or fra1 (default: the account's usual one)")
	money.flags(c)
	return c
}
