// This file lets Up allow sites and services on machines, including a dead machine's replacement.
// It allows only what the person has asked for, now or earlier. The colony's records can narrow
// that but never widen it, since any member could have written them.

package fleet

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/spec"
)

const (
	consentFile = nodeDir + "/" + spec.AllowedRolesFile
	// reportTime is how long machines get to say what they lack.
	reportTime = 20 * time.Second
	// serviceStopTime is twice what the recipes give a database, and some more.
	serviceStopTime = 12 * time.Minute
)

// consent is the part of one Up that concerns sites and services.
type consent struct {
	*fleet

	dead      string   // the node that is replaced, if any
	had       []string // its consent, as the colony has it
	inherited []string // the part of it that the person gave
	ownFiles  []string // with its own exports, sites and units, as the colony keeps them
	gateway   bool     // some of them are a gateway's
}

func (h *host) hostingMachines(ctx context.Context) (all []spec.Machine, err error) {
	err = h.ask(ctx, &all, call{words: []string{"present", "node", "allow", "--all", "--json"}})
	return all, err
}

// examineDead asks what the dead node did. An older program knows of none of it.
func (c *consent) examineDead(ctx context.Context, first *host) error {
	if c.dead == "" {
		return nil
	}
	var machines []spec.Machine
	err := first.until(ctx, joinTime, func() (err error) {
		machines, err = first.hostingMachines(ctx)
		return unlessUnanswered(err)
	})
	if err != nil && !isRefusal(err) {
		return fmt.Errorf("cannot find out what %s served, so nothing was changed: %w", c.dead, err)
	}
	for _, m := range machines {
		if m.ID == c.dead {
			c.had = m.Report.Allowed.Words()
		}
	}
	earlier, _ := recall(c.o.Remember) // without it, nothing is inherited
	for _, word := range earlier.Allowed[consentKey(first.view.Cluster, c.dead)] {
		if slices.Contains(c.had, word) {
			c.inherited = append(c.inherited, word)
		}
	}
	var setups []struct {
		ID    string
		Files []string
	}
	_ = first.ask(ctx, &setups, call{words: []string{"present", "node", "restore", "--json"}}) // it is only for advice
	for _, kept := range setups {
		if kept.ID == c.dead {
			c.gateway = slices.ContainsFunc(kept.Files, func(name string) bool { return strings.HasPrefix(name, "gateway/") })
			c.ownFiles = slices.DeleteFunc(kept.Files, func(name string) bool { return name == "mounts.json" || name == "honeyant.toml" })
		}
	}
	return nil
}

func consentKey(cluster, node string) string { return cluster + "/" + node }

// assign notes what each machine is to allow, and whether it gets a gateway.
func (c *consent) assign(plan Plan) {
	asked := spec.AllowedRoles{Sites: plan.AllowSites, Services: plan.AllowServices}.Words()
	for _, h := range c.hosts {
		h.allow = asked
		h.gateway = plan.Gateway
		if !h.member {
			h.allow = union(asked, c.inherited)
			h.gateway = plan.Gateway || c.gateway
		}
		if h.isClient() {
			h.allow = nil
		}
		h.gateway = h.gateway || slices.Contains(h.allow, "sites")
	}
}

func union(a, b []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}

// give gives a machine's consent, and repeats what the machine says that it means.
func (c *consent) give(ctx context.Context, h *host) error {
	if len(h.allow) == 0 {
		return nil
	}
	said, err := h.do(ctx, call{words: append([]string{"present", "node", "allow"}, h.allow...)})
	if isRefusal(err) {
		return fmt.Errorf("it cannot allow %s; if its honeyant is older, first run honeyant upgrade with all machines: %w", strings.Join(h.allow, " and "), err)
	}
	if err != nil {
		return err
	}
	c.say(h, "%s", strings.TrimSpace(said))
	h.allowed = true
	return nil
}

// withdraw ends a machine's consent, and waits until its services have stopped. Its daemon would
// otherwise start them and the gateway again.
func (h *host) withdraw(ctx context.Context) error {
	if !h.has(ctx, consentFile) {
		return nil
	}
	h.say("stops its part in the colony's sites and services")
	_, err := h.do(ctx, call{script: gatewayScript, words: []string{"withdraw", h.program, h.manager}, limit: serviceStopTime})
	return err
}

// record adds what this Up has given to the file that it has just written.
func (c *consent) record(cluster string) {
	if c.o.Remember == "" || cluster == "" {
		return // a replacement then names the flag
	}
	_ = update(c.o.Remember, func(r *remembered) { // likewise
		if r.Allowed == nil {
			r.Allowed = map[string][]string{}
		}
		for _, h := range c.hosts {
			if h.allowed {
				key := consentKey(cluster, h.node)
				r.Allowed[key] = union(r.Allowed[key], h.allow)
			}
		}
	})
}

// tellLacks names what the machines still need for the colony's sites and services.
func (c *consent) tellLacks(ctx context.Context, first *host) {
	if len(c.had) == 0 && !slices.ContainsFunc(c.hosts, func(h *host) bool { return h.allowed }) {
		c.tellOwnFiles()
		return
	}
	var machines []spec.Machine
	_ = first.until(ctx, reportTime, func() (err error) { // status says what comes later
		machines, err = first.hostingMachines(ctx)
		if err == nil && slices.ContainsFunc(machines, func(m spec.Machine) bool { return isBehind(m, machines) }) {
			return errors.New("the machines are starting the colony's sites and services")
		}
		return unlessUnanswered(err)
	})
	resumed := !slices.ContainsFunc(c.hosts, func(h *host) bool { return h.joined }) // the new machine joined earlier
	for _, h := range c.hosts {
		i := slices.IndexFunc(machines, func(m spec.Machine) bool { return m.ID == h.node })
		if i < 0 {
			continue
		}
		for _, p := range lacksOf(machines[i].Report) {
			c.say(h, "%s", strings.TrimSpace(p.Text+"\n  "+p.Do))
		}
		allowed := machines[i].Report.Allowed.Words()
		missing := slices.DeleteFunc(slices.Clone(c.had), func(word string) bool { return slices.Contains(allowed, word) })
		if (h.joined || resumed && len(allowed) == 0) && len(missing) > 0 {
			c.say(h, "does not allow %s, as %s did. To agree, run this command again with: --allow %s", strings.Join(missing, " and "), c.dead, strings.Join(missing, ","))
		}
	}
	c.tellOwnFiles()
}

func (c *consent) tellOwnFiles() {
	if len(c.ownFiles) > 0 {
		c.say(nil, "%s also had files of its own: %s. If the new machine needs them, run there: honeyant node restore %[1]s", c.dead, strings.Join(c.ownFiles, ", "))
	}
}

// isBehind reports whether a machine has not yet looked at a site or service that another knows.
func isBehind(m spec.Machine, all []spec.Machine) bool {
	r := m.Report
	return m.Heard && slices.ContainsFunc(all, func(other spec.Machine) bool {
		services := r.Allowed.Services && len(r.Services) < len(other.Report.Services)
		sites := r.Allowed.Sites && r.GatewayProblem == nil && colonySites(r) < colonySites(other.Report)
		return services || sites
	})
}

func colonySites(r spec.Report) (count int) {
	if r.Gateway == nil {
		return 0
	}
	for _, site := range r.Gateway.Sites {
		if !site.Local {
			count++
		}
	}
	return count
}

func lacksOf(r spec.Report) (all []spec.Problem) {
	if r.GatewayProblem != nil {
		all = append(all, *r.GatewayProblem)
	}
	if r.Gateway != nil {
		for _, site := range r.Gateway.Sites {
			if site.Problem != nil {
				all = append(all, spec.Problem{Text: site.Name + ": " + site.Problem.Text, Do: site.Problem.Do})
			}
		}
	}
	for _, service := range r.Services {
		for _, lack := range service.Lacks {
			all = append(all, spec.Problem{Text: "cannot run the service in " + service.Path + ": " + lack.Text, Do: lack.Do})
		}
	}
	return all
}

// checkConsent refuses a plan before anything is changed.
func checkConsent(plan Plan) error {
	if plan.Client && (plan.AllowSites || plan.AllowServices) {
		return honeyant.E("fleet", honeyant.NotPermitted, "", errors.New("a client gets no secret of the colony, so it can run no site or service of it; leave out --allow"))
	}
	return nil
}
