package rent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	users "github.com/honeyant/honeyant/api/accounts"
	"github.com/honeyant/honeyant/capacity/advice"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/provision/cloud"
)

// Request has the flags of `honeyant vm create`.
type Request struct {
	Provider, Plan, Region, Image, Name string
	Count                               int
	Join                                bool
	Address, Program, Sum               string
	Zone, Capacity, Key                 string
	SSHPort                             uint16
	Wait                                time.Duration
}

func (f *Request) check() error {
	if f.Count < 1 || f.Count > 20 {
		return command.Usagef("--count must be 1 to 20, not %d", f.Count)
	}
	if f.Wait <= 0 {
		return command.Usagef("--wait must be more than 0")
	}
	if f.Program == "" && f.Sum != "" {
		return command.Usagef("--sha256 belongs to --program")
	}
	if f.Capacity != "" {
		if _, err := command.ParseSize(f.Capacity); err != nil {
			return command.Usagef("--capacity: %v", err)
		}
	}
	for flag, label := range map[string]string{"--name": f.Name, "--zone": f.Zone} {
		if fault := config.LabelFault(label); label != "" && fault != "" {
			return command.Usagef("%s: %s", flag, fault)
		}
	}
	return nil
}

// Create rents machines, and waits until they are ready.
func (d Desk) Create(ctx context.Context, f *Request, table *advice.Table, unit advice.Unit) error {
	if err := f.check(); err != nil {
		return err
	}
	members, err := findColony(ctx, d)
	if f.Join && err != nil {
		return err
	}
	if f.Join {
		if err := f.meet(members); err != nil {
			return err
		}
	}
	provider, err := account(ctx, f.Provider)
	if err != nil {
		return err
	}
	there, err := provider.List(ctx)
	if err = cloud.Seen(err, f.Region); err != nil { // a name that is taken could not be told
		return err
	}
	if f.Join && f.Region == "" {
		f.Region = members.region(members.Self, there)
	}
	plans, err := provider.Plans(ctx, f.Region)
	if err != nil {
		return err
	}
	plan, err := cloud.PickPlan(plans, f.Plan)
	if err != nil {
		return err
	}
	if f.Region = cmp.Or(f.Region, plan.Region); f.Region == "" {
		return command.Usagef("--region is required, such as fra1 or nyc3")
	}
	warning := ""
	if f.Join {
		warning = members.privateAddressWarning(f.Region, there)
	}
	names, err := f.names(there, members)
	if err != nil {
		return err
	}
	key, err := publicKey(f.Key)
	if err != nil {
		return err
	}
	price, err := unit.Of(advice.Money{Amount: plan.Monthly.Amount * float64(f.Count), Currency: plan.Monthly.Currency})
	if err != nil {
		return err
	}
	if err := d.Confirm(f.describe(provider.Name(), plan, names, price, warning)); err != nil {
		return err
	}
	like := cloud.Order{Plan: plan.ID, Region: f.Region, Image: f.Image, Key: key}
	if f.Join {
		like.Colony = members.Cluster
	}
	orders, err := f.orders(ctx, d, names, like)
	if err != nil {
		return err
	}
	times := cloud.LoadTimes(timesFile(d))
	show := &createProgress{out: os.Stderr, live: command.IsTerminal(os.Stderr), names: names, times: times, provider: provider.Name(), join: f.Join, began: time.Now(), last: map[string]cloud.Step{}}
	maker := &cloud.Maker{Provider: provider, Dial: new(net.Dialer).DialContext, SSHPort: f.SSHPort, OpenPorts: publicPorts(), Step: show.step}
	if f.Join {
		maker.Joined = joinedSince(d, members)
	}
	ctx, cancel := context.WithTimeoutCause(ctx, f.Wait, fmt.Errorf("not within %s", f.Wait))
	defer cancel()
	stop := show.start()
	made := maker.Make(ctx, orders)
	stop()
	for i := range made {
		made[i].VM.Monthly = plan.Monthly
		times.Add(made[i])
	}
	if err := times.Save(); err != nil {
		fmt.Fprintln(os.Stderr, "honeyant: cannot save timings for the next estimate:", err)
	}
	err = recordPlans(ctx, d, made, table, provider.Name(), plan)
	if err != nil {
		fmt.Fprintf(os.Stderr, "honeyant: the colony has not learnt the plan (%v); set it with honeyant price set\n", err)
	}
	return showMade(d, made, unit, plan)
}

// recordDeadline bounds telling the colony the plans.
const recordDeadline = 30 * time.Second

// recordPlans tells the colony what its new members cost, for the alerts on traffic and budget. A
// machine cannot find that out: Lightsail's look like EC2's.
func recordPlans(ctx context.Context, d Desk, made []cloud.Made, table *advice.Table, provider string, plan cloud.Plan) error {
	offer, err := table.Find(provider + "/" + plan.Name)
	known := alerts.Plan{Monthly: plan.Monthly}
	if err == nil {
		offer.Monthly = plan.Monthly
		known = alerts.PlanOf(offer)
	}
	plans := map[string]alerts.Plan{}
	for _, m := range made {
		if m.Node != "" {
			plans[m.Node] = known
		}
	}
	if len(plans) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), recordDeadline) // another may have used up --wait
	defer cancel()
	return alerts.SetMethod.Call(ctx, d.Client.Call, alerts.SetRequest{Plans: plans}, nil)
}

// publicPorts are those of the colony and of its sites. They are opened for every machine, because
// `up --allow` comes later, and has no access to the provider.
func publicPorts() []uint16 {
	colony, _ := strconv.ParseUint(config.DefaultPort, 10, 16) // it is a constant
	return []uint16{uint16(colony), 80, 443}
}

// meet fills in at which address new machines find this one.
func (f *Request) meet(members *colony) error {
	self, err := members.self()
	if err != nil {
		return err
	}
	if f.Address == "" && self.Address == honeyant.NAT {
		return command.Usagef("this machine is behind NAT, so new machines cannot download the program from it; run the command on one that they can reach")
	}
	f.Address = cmp.Or(f.Address, self.Address)
	if _, _, err := net.SplitHostPort(f.Address); err != nil {
		f.Address = net.JoinHostPort(f.Address, config.DefaultPort)
	}
	host, _, err := net.SplitHostPort(f.Address)
	if err != nil {
		return command.Usagef("--address must be HOST:PORT, not %q", f.Address)
	}
	if ip, err := netip.ParseAddr(host); err == nil && (ip.IsLoopback() || ip.IsUnspecified()) {
		return command.Usagef("this colony is at %s, which no other machine can reach; set advertise in honeyant.toml to a reachable address and restart", f.Address)
	}
	return nil
}

// region returns where a node is, if it is one of these machines.
func (c *colony) region(node string, there []cloud.VM) string {
	i := slices.IndexFunc(there, func(m cloud.VM) bool { return slices.ContainsFunc(c.at[node], m.Has) })
	if i < 0 {
		return ""
	}
	return there[i].Region
}

// privateAddressWarning warns of nodes that new machines in a region may not reach: those with
// private addresses elsewhere.
func (c *colony) privateAddressWarning(region string, there []cloud.VM) (warning string) {
	var far []string
	for _, n := range c.Nodes {
		if at := c.region(n.ID, there); slices.ContainsFunc(c.at[n.ID], private) && (at == "" || !strings.HasPrefix(region, at)) {
			far = append(far, fmt.Sprintf("%s (%s)", n.Name, n.Address))
		}
	}
	if len(far) == 0 {
		return ""
	}
	return "\nThe colony knows these machines by private addresses: " + strings.Join(far, ", ") + ".\nA new machine can reach them only from the same private network. Otherwise, add\n" +
		"a line to each honeyant.toml, such as advertise = \"203.0.113.5:" + config.DefaultPort + "\" with a public address, and restart."
}

// private tells addresses that mean something else, or nothing, in other networks.
func private(ip netip.Addr) bool {
	shared := netip.MustParsePrefix("100.64.0.0/10") // of providers' address translation
	return ip.IsPrivate() || ip.IsLinkLocalUnicast() || shared.Contains(ip)
}

// names chooses names that no machine has yet.
func (f *Request) names(there []cloud.VM, members *colony) (names []string, err error) {
	taken := func(name string) bool {
		return slices.ContainsFunc(there, func(m cloud.VM) bool { return m.Name == name }) ||
			members != nil && slices.ContainsFunc(members.Nodes, func(n api.NodeStatus) bool { return n.Name == name })
	}
	if f.Name != "" && f.Count == 1 {
		if taken(f.Name) {
			return nil, command.Usagef("a machine named %s already exists; choose another --name", f.Name)
		}
		return []string{f.Name}, nil
	}
	first := cmp.Or(f.Name, "ant")
	for i := 1; len(names) < f.Count; i++ {
		if name := fmt.Sprintf("%s-%d", first, i); !taken(name) {
			names = append(names, name)
		}
	}
	return names, nil
}

func (f *Request) describe(provider string, plan cloud.Plan, names []string, price advice.Money, warning string) string {
	what := "A machine"
	if len(names) > 1 {
		what = fmt.Sprintf("%d machines", len(names))
	}
	text := fmt.Sprintf("%s at %s %s: %s, plan %s (%g vCPU, %g GB of memory, %g GB of disk).\nThat costs %s a month, before tax, from now until you delete it.",
		what, provider, f.Region, strings.Join(names, ", "), plan.Name, plan.VCPU, plan.MemoryGB, plan.DiskGB, price)
	text += fmt.Sprintf("\nPorts 80 and 443 will be public for sites, and %s for the colony, which accepts members only.", config.DefaultPort)
	if f.Join {
		text += fmt.Sprintf("\nIt joins the colony at %s.%s", f.Address, warning)
	}
	return text
}

// orders makes orders like one, each with a token for one machine if it shall join.
func (f *Request) orders(ctx context.Context, d Desk, names []string, like cloud.Order) ([]cloud.Order, error) {
	var offer api.ProgramOffer
	life := (f.Wait + 5*time.Minute).Seconds()
	if f.Join {
		if err := api.ProgramMethod.Call(ctx, d.Client.Call, api.ProgramRequest{Seconds: life}, &offer); err != nil {
			return nil, err
		}
		if offer.Arch != "amd64" && f.Sum == "" {
			return nil, command.Usagef("this binary is for %s, which the new machine cannot run; pass an amd64 binary with --program and --sha256", offer.Arch)
		}
	}
	var orders []cloud.Order
	for _, name := range names {
		var joining *cloud.Joining
		if f.Join {
			var join api.Join
			if err := api.TokenCreateMethod.Call(ctx, d.Client.Call, api.TokenRequest{TTLSeconds: life, Uses: 1}, &join); err != nil {
				return nil, err
			}
			joining = &cloud.Joining{Program: "https://" + f.Address + offer.Path, SHA256: offer.SHA256, Address: f.Address, Token: join.Token, Name: name, Zone: f.Zone, Capacity: f.Capacity}
			if f.Program != "" {
				joining.Program = f.Program
			}
			if f.Sum != "" {
				joining.SHA256 = f.Sum
			}
		}
		like.Name, like.Script = name, cloud.Script(like.Key, joining)
		orders = append(orders, like)
	}
	return orders, nil
}

// publicKey reads the key that may log in; none is no fault unless it was named.
func publicKey(file string) (string, error) {
	files := []string{file}
	if file == "" {
		home, err := os.UserHomeDir()
		if err != nil {
			return "", nil
		}
		files = []string{home + "/.ssh/id_ed25519.pub", home + "/.ssh/id_ecdsa.pub", home + "/.ssh/id_rsa.pub"}
	}
	for _, name := range files {
		raw, err := os.ReadFile(name)
		if err != nil {
			if file != "" {
				return "", command.Usagef("--ssh-key: %v", err)
			}
			continue
		}
		keys, err := users.AuthorizedKeys(raw)
		if err != nil {
			return "", command.Usagef("%s: %v", name, err)
		}
		return keys[0], nil
	}
	fmt.Fprintln(os.Stderr, "honeyant: no public key in ~/.ssh, so you can log in only through the provider; ssh-keygen creates one")
	return "", nil
}

// joinedSince returns which node, that the colony did not have before, is a machine.
func joinedSince(d Desk, before *colony) func(context.Context, cloud.VM) (string, bool) {
	return func(ctx context.Context, m cloud.VM) (string, bool) {
		now, err := findColony(ctx, d)
		if err != nil || now == nil {
			return "", false // it may answer the next time
		}
		now.Nodes = slices.DeleteFunc(now.Nodes, func(n api.NodeStatus) bool {
			return n.State != "up" || slices.ContainsFunc(before.Nodes, func(old api.NodeStatus) bool { return old.ID == n.ID })
		})
		for _, n := range now.Nodes {
			if n.Name == m.Name {
				return n.ID, true
			}
		}
		return "", false
	}
}

// timesFile returns where it is remembered how long machines take: in the node's directory, or for
// a person without one in his cache.
func timesFile(d Desk) string {
	const name = "vm-times.json"
	if exists(d.Dir) {
		return filepath.Join(d.Dir, name)
	}
	dir, err := os.UserCacheDir()
	if err != nil {
		dir = os.TempDir()
	}
	dir = filepath.Join(dir, "honeyant")
	_ = os.MkdirAll(dir, 0o700) // saving tells
	return filepath.Join(dir, name)
}

// madeRow is a new machine as --json prints it.
type madeRow struct {
	cloud.Made
	Seconds map[cloud.Step]float64 `json:"seconds"`
	Error   string                 `json:"error,omitempty"`
}

// showMade prints what there is now, and what went wrong with what that costs.
func showMade(d Desk, made []cloud.Made, unit advice.Unit, plan cloud.Plan) error {
	price, err := unit.Of(plan.Monthly)
	if err != nil {
		return err
	}
	rows, failed, left := []madeRow{}, false, []string{}
	for _, m := range made {
		row := madeRow{Made: m, Seconds: map[cloud.Step]float64{}}
		for s, at := range m.At {
			row.Seconds[s] = at.Seconds()
		}
		if m.Err != nil {
			failed, row.Error = true, honeyant.Plain(m.Err)
			if errors.Is(m.Err, context.Canceled) {
				row.Error = "interrupted"
			}
			fmt.Fprintf(os.Stderr, "honeyant: %s: %s\n", m.VM.Name, row.Error)
			if m.Costs {
				left = append(left, m.VM.Name)
			}
		} else if !d.JSON {
			fmt.Println(madeText(m))
		}
		rows = append(rows, row)
	}
	if d.JSON {
		if err := command.PrintJSON(os.Stdout, rows); err != nil {
			return err
		}
	}
	if len(left) > 0 {
		fmt.Fprintf(os.Stderr, "Left at the provider, for %s a month each: %s. To end that: honeyant vm delete %s\n", price, strings.Join(left, ", "), strings.Join(left, " "))
	}
	if failed {
		return command.Silent(command.Failed)
	}
	return nil
}

// madeText returns what a person wants to know of a machine that is up.
func madeText(m cloud.Made) string {
	var steps []string
	var before time.Duration
	for _, s := range []cloud.Step{cloud.StepOrder, cloud.StepRun, cloud.StepSSH, cloud.StepJoin} {
		if at, ok := m.At[s]; ok {
			steps = append(steps, fmt.Sprintf("%s %.1f s", s, (at-before).Seconds()))
			before = at
		}
	}
	text := fmt.Sprintf("%s is up after %.0f s (%s): ssh %s@%s", m.VM.Name, before.Seconds(), strings.Join(steps, ", "), cmp.Or(m.VM.User, "root"), m.VM.Address())
	if m.Node != "" {
		text += "; it is " + m.Node + " of the colony"
	}
	return text
}
