package main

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

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/admin"
	"github.com/honeyant/honeyant/advice"
	"github.com/honeyant/honeyant/cmd/command"
	"github.com/honeyant/honeyant/config"
	"github.com/honeyant/honeyant/internal/ui/typed/sshkey"
	"github.com/honeyant/honeyant/vm"
)

// createFlags are what is asked about new machines.
type createFlags struct {
	provider, plan, region, image, name string
	count                               int
	join                                bool
	address, program, sum               string
	zone, capacity, key                 string
	sshPort                             uint16
	wait                                time.Duration
	yes                                 bool
	money                               priceOptions
}

func vmCreate(o *options) *cobra.Command {
	var f createFlags
	c := &cobra.Command{
		Use: "create", Short: "Rent machines, and optionally join them to the colony", Args: cobra.NoArgs,
		Long: "Shows the price, asks for confirmation, and waits until ssh is ready. With --join, waits " +
			"until the machine is in the colony.\n\n" +
			"A new machine downloads honeyant from this daemon, verifies it and joins with a single-use " +
			"token. It must be able to reach the addresses in `honeyant node ls`.\n\n" +
			"On failure, lists any machines left running and exits with 1.",
		Example: "  honeyant vm create --join\n  honeyant vm create --provider lightsail --plan nano --region eu-central-1 --count 3 --join\n  honeyant vm create --name test --yes",
		RunE: func(cmd *cobra.Command, _ []string) error {
			_, unit, err := f.money.load(o)
			if err != nil {
				return err
			}
			return createVMs(cmd.Context(), o, &f, unit)
		},
	}
	s := c.Flags()
	s.StringVar(&f.provider, "provider", "", "lightsail or digitalocean (default: the one with credentials here)")
	s.StringVar(&f.plan, "plan", "", "plan, as honeyant vm plans lists them (default: the cheapest with a public IPv4 address)")
	s.StringVar(&f.region, "region", "", "region, such as eu-central-1 or fra1 (default: the account's usual one)")
	s.StringVar(&f.image, "image", "", "image, as the provider calls it (default: Ubuntu 24.04)")
	s.StringVar(&f.name, "name", "", "machine name, or a prefix for several (default: ant-1, ant-2 ...)")
	s.IntVar(&f.count, "count", 1, "how many machines")
	s.BoolVar(&f.join, "join", false, "make them members of this colony")
	s.StringVar(&f.address, "address", "", "HOST:PORT at which new machines find the colony (default: this machine)")
	s.StringVar(&f.program, "program", "", "URL to download honeyant from; must match this program's checksum or --sha256")
	s.StringVar(&f.sum, "sha256", "", "checksum of the file at --program")
	s.StringVar(&f.zone, "zone", "", "zone of the machines: copies go to different zones first")
	s.StringVar(&f.capacity, "capacity", "", "how much of their disks to share, such as 15GiB (default: all but a reserve)")
	s.StringVar(&f.key, "ssh-key", "", "ssh public key file (default: the first of ~/.ssh/id_*.pub)")
	s.Uint16Var(&f.sshPort, "ssh-port", 22, "port of ssh in the image")
	command.DurationVar(s, &f.wait, "wait", 10*time.Minute, "how long to wait for them")
	s.BoolVar(&f.yes, "yes", false, "do not ask")
	f.money.flags(c)
	return c
}

func (f *createFlags) check() error {
	if f.count < 1 || f.count > 20 {
		return command.Usagef("--count must be 1 to 20, not %d", f.count)
	}
	if f.wait <= 0 {
		return command.Usagef("--wait must be more than 0")
	}
	if f.program == "" && f.sum != "" {
		return command.Usagef("--sha256 belongs to --program")
	}
	if f.capacity != "" {
		if _, err := command.ParseSize(f.capacity); err != nil {
			return command.Usagef("--capacity: %v", err)
		}
	}
	for flag, label := range map[string]string{"--name": f.name, "--zone": f.zone} {
		if fault := config.LabelFault(label); label != "" && fault != "" {
			return command.Usagef("%s: %s", flag, fault)
		}
	}
	return nil
}

func createVMs(ctx context.Context, o *options, f *createFlags, unit advice.Unit) error {
	if err := f.check(); err != nil {
		return err
	}
	members, err := findColony(ctx, o)
	if f.join && err != nil {
		return err
	}
	port := uint16(0)
	if f.join {
		if port, err = f.meet(members); err != nil {
			return err
		}
	}
	provider, err := account(ctx, f.provider)
	if err != nil {
		return err
	}
	there, err := provider.List(ctx)
	if err = vm.Seen(err, f.region); err != nil { // a name that is taken could not be told
		return err
	}
	if f.join && f.region == "" {
		f.region = members.region(members.Self, there)
	}
	plans, err := provider.Plans(ctx, f.region)
	if err != nil {
		return err
	}
	plan, err := vm.PickPlan(plans, f.plan)
	if err != nil {
		return err
	}
	if f.region = cmp.Or(f.region, plan.Region); f.region == "" {
		return command.Usagef("--region is required, such as fra1 or nyc3")
	}
	warning := ""
	if f.join {
		warning = members.privateAddressWarning(f.region, there)
	}
	names, err := f.names(there, members)
	if err != nil {
		return err
	}
	key, err := publicKey(f.key)
	if err != nil {
		return err
	}
	price, err := unit.Of(advice.Money{Amount: plan.Monthly.Amount * float64(f.count), Currency: plan.Monthly.Currency})
	if err != nil {
		return err
	}
	if err := confirm(f.describe(provider.Name(), plan, names, price, warning), f.yes); err != nil {
		return err
	}
	like := vm.Order{Plan: plan.ID, Region: f.region, Image: f.image, Key: key}
	if f.join {
		like.Colony = members.Cluster
	}
	orders, err := f.orders(ctx, o, names, like)
	if err != nil {
		return err
	}
	times := vm.LoadTimes(timesFile(o))
	show := &createProgress{out: os.Stderr, live: command.IsTerminal(os.Stderr), names: names, times: times, provider: provider.Name(), join: f.join, began: time.Now(), last: map[string]vm.Step{}}
	maker := &vm.Maker{Provider: provider, Dial: new(net.Dialer).DialContext, SSHPort: f.sshPort, OpenPort: port, Step: show.step}
	if f.join {
		maker.Joined = joinedSince(o, members)
	}
	ctx, cancel := context.WithTimeoutCause(ctx, f.wait, fmt.Errorf("not within %s", f.wait))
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
	return showMade(o, made, unit, plan)
}

// meet fills in at which address new machines find this one, and answers the port that nodes listen
// on.
func (f *createFlags) meet(members *colony) (uint16, error) {
	self, err := members.self()
	if err != nil {
		return 0, err
	}
	if f.address == "" && self.Address == honeyant.NAT {
		return 0, command.Usagef("this machine is behind NAT, so new machines cannot download the program from it; run the command on one that they can reach")
	}
	if f.address == "" {
		f.address = self.Address
	}
	if _, _, err := net.SplitHostPort(f.address); err != nil {
		f.address = net.JoinHostPort(f.address, config.DefaultPort)
	}
	host, _, err := net.SplitHostPort(f.address)
	if err != nil {
		return 0, command.Usagef("--address must be HOST:PORT, not %q", f.address)
	}
	if ip, err := netip.ParseAddr(host); err == nil && (ip.IsLoopback() || ip.IsUnspecified()) {
		return 0, command.Usagef("this colony is at %s, which no other machine can reach; set advertise in honeyant.toml to a reachable address and restart", f.address)
	}
	port, err := strconv.ParseUint(config.DefaultPort, 10, 16)
	return uint16(port), err
}

// region returns where a node is, if it is one of these machines.
func (c *colony) region(node string, there []vm.VM) string {
	i := slices.IndexFunc(there, func(m vm.VM) bool { return slices.ContainsFunc(c.at[node], m.Has) })
	if i < 0 {
		return ""
	}
	return there[i].Region
}

// privateAddressWarning warns of nodes that new machines in a region may not reach: those with
// private addresses elsewhere.
func (c *colony) privateAddressWarning(region string, there []vm.VM) (warning string) {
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
func (f *createFlags) names(there []vm.VM, members *colony) (names []string, err error) {
	taken := func(name string) bool {
		return slices.ContainsFunc(there, func(m vm.VM) bool { return m.Name == name }) ||
			members != nil && slices.ContainsFunc(members.Nodes, func(n admin.NodeStatus) bool { return n.Name == name })
	}
	if f.name != "" && f.count == 1 {
		if taken(f.name) {
			return nil, command.Usagef("a machine named %s already exists; choose another --name", f.name)
		}
		return []string{f.name}, nil
	}
	first := f.name
	if first == "" {
		first = "ant"
	}
	for i := 1; len(names) < f.count; i++ {
		if name := fmt.Sprintf("%s-%d", first, i); !taken(name) {
			names = append(names, name)
		}
	}
	return names, nil
}

func (f *createFlags) describe(provider string, plan vm.Plan, names []string, price advice.Money, warning string) string {
	what := "A machine"
	if len(names) > 1 {
		what = fmt.Sprintf("%d machines", len(names))
	}
	text := fmt.Sprintf("%s at %s %s: %s, plan %s (%g vCPU, %g GB of memory, %g GB of disk).\nThat costs %s a month, before tax, from now until you delete it.",
		what, provider, f.region, strings.Join(names, ", "), plan.Name, plan.VCPU, plan.MemoryGB, plan.DiskGB, price)
	if f.join {
		text += fmt.Sprintf("\nIt joins the colony at %s. Its port %s will be public, but accepts members only.%s", f.address, config.DefaultPort, warning)
	}
	return text
}

// orders makes orders like one, each with a token for one machine if it shall join.
func (f *createFlags) orders(ctx context.Context, o *options, names []string, like vm.Order) ([]vm.Order, error) {
	var offer admin.ProgramOffer
	life := (f.wait + 5*time.Minute).Seconds()
	if f.join {
		if err := o.client().Call(ctx, "program", admin.ProgramRequest{Seconds: life}, &offer); err != nil {
			return nil, err
		}
		if offer.Arch != "amd64" && f.sum == "" {
			return nil, command.Usagef("this binary is for %s, which the new machine cannot run; pass an amd64 binary with --program and --sha256", offer.Arch)
		}
	}
	var orders []vm.Order
	for _, name := range names {
		var joining *vm.Joining
		if f.join {
			var join admin.Join
			if err := o.client().Call(ctx, "token.create", admin.TokenRequest{TTLSeconds: life, Uses: 1}, &join); err != nil {
				return nil, err
			}
			joining = &vm.Joining{Program: "https://" + f.address + offer.Path, SHA256: offer.SHA256, Address: f.address, Token: join.Token, Name: name, Zone: f.zone, Capacity: f.capacity}
			if f.program != "" {
				joining.Program = f.program
			}
			if f.sum != "" {
				joining.SHA256 = f.sum
			}
		}
		like.Name, like.Script = name, vm.Script(like.Key, joining)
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
		keys, err := sshkey.Lines(raw)
		if err != nil {
			return "", command.Usagef("%s: %v", name, err)
		}
		return keys[0], nil
	}
	fmt.Fprintln(os.Stderr, "honeyant: no public key in ~/.ssh, so you can log in only through the provider; ssh-keygen creates one")
	return "", nil
}

// joinedSince returns which node, that the colony did not have before, is a machine.
func joinedSince(o *options, before *colony) func(context.Context, vm.VM) (string, bool) {
	return func(ctx context.Context, m vm.VM) (string, bool) {
		now, err := findColony(ctx, o)
		if err != nil || now == nil {
			return "", false // it may answer the next time
		}
		now.Nodes = slices.DeleteFunc(now.Nodes, func(n admin.NodeStatus) bool {
			return n.State != "up" || slices.ContainsFunc(before.Nodes, func(old admin.NodeStatus) bool { return old.ID == n.ID })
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
func timesFile(o *options) string {
	const name = "vm-times.json"
	if existing(o.dir) != "" {
		return filepath.Join(o.dir, name)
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
	vm.Made
	Seconds map[vm.Step]float64 `json:"seconds"`
	Error   string              `json:"error,omitempty"`
}

// showMade prints what there is now, and what went wrong with what that costs.
func showMade(o *options, made []vm.Made, unit advice.Unit, plan vm.Plan) error {
	price, err := unit.Of(plan.Monthly)
	if err != nil {
		return err
	}
	rows, failed, left := []madeRow{}, false, []string{}
	for _, m := range made {
		row := madeRow{Made: m, Seconds: map[vm.Step]float64{}}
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
		} else if !o.json {
			fmt.Println(madeText(m))
		}
		rows = append(rows, row)
	}
	if o.json {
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
func madeText(m vm.Made) string {
	var steps []string
	var before time.Duration
	for _, s := range []vm.Step{vm.StepOrder, vm.StepRun, vm.StepSSH, vm.StepJoin} {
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
