// This file chooses the colony for a command. If several could be meant, the command is refused
// before it runs anywhere.

package fleet

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/honeyant/honeyant"
)

// Choice says which colony Run, Pipe and CommandLine use. The zero value means the only known one.
type Choice struct {
	// Machine is a login to any member. Its colony need not be known yet.
	Machine string
	// Standing says that Machine comes from the environment, which the person may have forgotten.
	// It then cannot take Directory to a new colony.
	Standing bool
	// Directory is the absolute path of what is deployed, if anything. It remembers its colonies.
	Directory string
	// DryRun keeps Directory from remembering this colony.
	DryRun bool
}

func refusal(format string, args ...any) error {
	return honeyant.E("", honeyant.Invalid, "", fmt.Errorf(format, args...))
}

// listed gives each colony a new line.
func listed(all []knownColony) (text string) {
	for _, c := range all {
		text += "\n  the colony of " + strings.Join(c.Hosts, " ")
	}
	return text
}

func severalColonies(all []knownColony) string {
	return fmt.Sprintf("This machine knows %d colonies:%s\n"+
		"To choose one, add --colony and one of its machines, such as: --colony %s\n"+
		"If a colony no longer exists, name its machines to: honeyant down --forget", len(all), listed(all), all[0].Hosts[0])
}

// loginOf returns the colony's login that a person means by a name, or "". The user may be missing.
func (c knownColony) loginOf(name string) string {
	if slices.Contains(c.Hosts, name) {
		return name
	}
	for _, login := range c.Hosts {
		if withoutUser(login) == name {
			return login
		}
	}
	return ""
}

// deployedTo returns the colonies to which a directory has gone.
func (r *remembered) deployedTo(directory string) []knownColony {
	return slices.DeleteFunc(r.colonies(), func(c knownColony) bool { return !slices.Contains(c.Directories, directory) })
}

// DeployedTo returns a machine of each colony to which Pipe has sent o.Choice.Directory.
func DeployedTo(o Options) (machines []string, _ error) {
	r, err := recall(o.Remember)
	for _, c := range r.deployedTo(o.Choice.Directory) {
		machines = append(machines, c.Hosts[0])
	}
	return machines, err
}

// choose returns the colony that is meant. Errors: NotExist if none is known or named, Invalid.
func (r *remembered) choose(t Choice) (none knownColony, _ error) {
	all, went := r.colonies(), r.deployedTo(t.Directory)
	switch {
	case t.Machine != "":
		return r.colonyOf(t.Machine)
	case len(went) == 1:
		return went[0], nil
	case len(went) > 1:
		return none, refusal("nothing was deployed, because %s has gone to %d colonies:%s\nTo choose one, add --colony and one of its machines", t.Directory, len(went), listed(went))
	case len(all) == 1:
		return all[0], nil
	case len(all) > 1:
		return none, refusal("nothing was done, because the command does not name its colony. %s", severalColonies(all))
	}
	return none, honeyant.E("fleet.Run", honeyant.NotExist, "", nil)
}

// colonyOf returns the colony of a machine, with that machine first.
func (r *remembered) colonyOf(name string) (none knownColony, _ error) {
	if !isMachineName(name) {
		return none, refusal("%q names no colony. Give one of its machines as USER@HOST, or as a name from your ssh configuration", name)
	}
	found := slices.DeleteFunc(r.colonies(), func(c knownColony) bool { return c.loginOf(name) == "" })
	switch len(found) {
	case 0:
		return knownColony{Hosts: []string{name}}, nil
	case 1:
		return found[0].headedBy(found[0].loginOf(name)), nil
	}
	return none, refusal("%s is a machine in %d colonies:%s\nName another machine. Or give each its own name in your ssh configuration, and use that", name, len(found), listed(found))
}

func (c knownColony) headedBy(login string) knownColony {
	c.Hosts = append([]string{login}, without(c.Hosts, []string{login})...)
	return c
}

// arrive checks that the machine which has answered for c is the one that was meant. Only it can
// tell, since a colony has many names and a name may get a new machine. The colony is remembered.
func (r *remembered) arrive(o Options, c knownColony, h *host) error {
	t := o.Choice
	if c.ID != "" && h.colonyID != "" && c.ID != h.colonyID {
		return refusal("nothing was done, because %s is now in another colony than before. To go on without it, or to use its new colony, first run: honeyant down --forget %[1]s", h.name)
	}
	c = c.headedBy(h.name)
	if h.colonyID != "" {
		c.ID = h.colonyID
	}
	members := []string{h.name}
	isThis := func(other knownColony) bool { return c.isSame(other, members) }
	for _, known := range r.colonies() {
		if isThis(known) && !slices.Contains(known.Hosts, h.name) && known.ID != "" {
			c = known // the machine may be a client, or need another ssh command than the others
		}
	}
	went := r.deployedTo(t.Directory)
	if len(went) > 0 && !slices.ContainsFunc(went, isThis) {
		if t.Standing {
			return refusal("nothing was deployed, because $HONEYANT_COLONY names %s, but %s has so far gone to:%s\nTo choose, add --colony and a machine", t.Machine, t.Directory, listed(went))
		}
		o.Say("", fmt.Sprintf("--colony sends %s to the colony of %s. So far it has gone to:%s", t.Directory, t.Machine, listed(went)))
	}
	if t.Directory != "" && !t.DryRun {
		c.Directories = union(c.Directories, []string{t.Directory})
	}
	before, count := r.encode(), len(r.colonies())
	r.learn(c, members)
	if bytes.Equal(before, r.encode()) {
		return nil
	}
	err := update(o.Remember, func(r *remembered) { r.learn(c, members) })
	switch {
	case err != nil && t.Directory != "":
		o.Say("", fmt.Sprintf("This machine cannot remember where %s has gone, so always give --colony: %s", t.Directory, honeyant.Plain(err)))
	case err == nil && count > 0 && len(r.colonies()) > count:
		o.Say("", severalColonies(r.colonies()))
	}
	return nil
}
