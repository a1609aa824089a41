// This file remembers a person's colonies, and the directories deployed to each. A colony is
// forgotten only with its last machine. The first is stored at the top of the file, where 0.7.0
// kept its only one.

package fleet

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/fsutil"
)

// fileTime bounds the wait for another command that changes the file.
const fileTime = 30 * time.Second

// knownColony says how to log in to a colony.
type knownColony struct {
	// ID is the SHA-256 of the colony's ca.crt. It is "" until a machine has reported it.
	ID          string   `json:"id,omitempty"`
	Hosts       []string `json:"hosts"`
	SSH         []string `json:"ssh,omitempty"`
	Directories []string `json:"directories,omitempty"` // those that were deployed to it
}

func (c knownColony) sshCommand() []string {
	if len(c.SSH) == 0 {
		return []string{"ssh"}
	}
	return c.SSH
}

// remembered is the file of Options.Remember.
type remembered struct {
	knownColony
	Others []knownColony `json:"others,omitempty"`
	// Allowed has the consent that Up gave, by colony and node.
	Allowed map[string][]string `json:"allowed,omitempty"`
}

var errDamaged = errors.New("delete the file, or run honeyant up again")

// recall reads the file. One that does not exist has no colonies.
func recall(path string) (r remembered, _ error) {
	raw, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return r, nil
	}
	if err != nil {
		return r, err
	}
	err = json.Unmarshal(raw, &r)
	if err != nil {
		return remembered{}, fmt.Errorf("%s: %w; %w", path, err, errDamaged)
	}
	return r, nil
}

// update changes the file, and replaces one that is damaged.
func update(path string, edit func(*remembered)) error {
	if path == "" {
		return errors.New("this user has no home directory")
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), fileTime)
	defer cancel()
	release, err := fsutil.TakeLock(ctx, path)
	if err != nil {
		return err
	}
	defer release()
	r, err := recall(path)
	if err != nil && !errors.Is(err, errDamaged) {
		return err
	}
	edit(&r)
	if len(r.colonies()) > 0 {
		return config.WriteFile(path, r.encode(), 0o600)
	}
	err = os.Remove(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

func (r *remembered) encode() []byte {
	raw, _ := json.MarshalIndent(r, "", "  ") // it has only strings
	return append(raw, '\n')
}

func hasNoMachine(c knownColony) bool { return len(c.Hosts) == 0 }

func (r *remembered) colonies() []knownColony {
	return slices.DeleteFunc(append([]knownColony{r.knownColony}, r.Others...), hasNoMachine)
}

func (r *remembered) setColonies(all []knownColony) {
	all = slices.DeleteFunc(all, hasNoMachine)
	r.knownColony = knownColony{}
	r.Others = nil
	if len(all) > 0 {
		r.knownColony = all[0]
		r.Others = all[1:]
	}
}

// without returns the logins of a list that are not in another.
func without(logins, gone []string) []string {
	return slices.DeleteFunc(slices.Clone(logins), func(login string) bool { return slices.Contains(gone, login) })
}

// isSame compares the IDs. Without both, it goes by machines that were in c before this command.
func (c knownColony) isSame(other knownColony, members []string) bool {
	if c.ID != "" && other.ID != "" {
		return c.ID == other.ID
	}
	return slices.ContainsFunc(other.Hosts, func(login string) bool { return slices.Contains(members, login) })
}

// learn adds a colony, or merges it with what is known of it. Its machines are in no other colony
// from then on. With another ssh command, the same login may be another machine.
func (r *remembered) learn(c knownColony, members []string) {
	all, place := r.colonies(), -1
	present := c.Hosts
	for i, other := range all {
		sameSSH := slices.Equal(c.sshCommand(), other.sshCommand())
		if !c.isSame(other, members) {
			if sameSSH {
				all[i].Hosts = without(other.Hosts, present)
			}
			continue
		}
		c.ID = cmp.Or(c.ID, other.ID)
		c.Directories = union(c.Directories, other.Directories)
		if sameSSH {
			c.Hosts = slices.Concat(c.Hosts, without(other.Hosts, c.Hosts))
		}
		all[i].Hosts = nil
		place = i
	}
	if place < 0 {
		all = append(all, c)
	} else {
		all[place] = c
	}
	r.setColonies(all)
}

// forget takes the machines for which gone is true off the lists.
func (r *remembered) forget(gone func(c knownColony, login string) bool) {
	all := r.colonies()
	for i, c := range all {
		all[i].Hosts = slices.DeleteFunc(slices.Clone(c.Hosts), func(login string) bool { return gone(c, login) })
	}
	r.setColonies(all)
}

// remember saves the members for Run.
func (f *fleet) remember(ctx context.Context, first *host) {
	c := knownColony{ID: first.colonyID, SSH: f.o.SSH}
	var members []string
	for _, h := range f.hosts {
		if h.member && !h.isClient() { // a client would be refused most commands
			c.Hosts = append(c.Hosts, h.login)
		}
		if h.member && !h.joined {
			members = append(members, h.login)
		}
	}
	if f.o.Remember == "" || len(c.Hosts) == 0 {
		return
	}
	if first.joined {
		id, _ := first.do(ctx, call{words: []string{"colony"}}) // else the next command learns it
		c.ID = strings.TrimSpace(id)
	}
	var all []knownColony
	err := update(f.o.Remember, func(r *remembered) {
		r.learn(c, members)
		all = r.colonies()
	})
	switch {
	case err != nil:
		f.say(nil, "Commands on this machine will not find the colony: %s", honeyant.Plain(err))
	case len(all) > 1:
		f.say(nil, "%s", severalColonies(all))
	}
}

// forget takes an uninstalled machine off the list for Run.
func (f *fleet) forget(h *host) {
	if f.o.Remember == "" {
		return
	}
	own := knownColony{SSH: f.o.SSH}.sshCommand()
	_ = update(f.o.Remember, func(r *remembered) { // Run passes over a machine that is no member
		r.forget(func(c knownColony, login string) bool {
			return login == h.login && (c.ID == "" || c.ID == h.colonyID || slices.Equal(c.sshCommand(), own))
		})
	})
}

// Forget takes o.Hosts out of o.Remember, and logs in nowhere. A colony goes with its last machine.
// Errors: NotExist if one of them is not there; then nothing has changed.
func Forget(o Options) error {
	r, err := recall(o.Remember)
	if err != nil {
		return err
	}
	for _, name := range o.Hosts {
		if !slices.ContainsFunc(r.colonies(), func(c knownColony) bool { return c.loginOf(name) != "" }) {
			return honeyant.E("", honeyant.NotExist, "", fmt.Errorf("this machine does not know %s, so nothing was forgotten%s", name, listed(r.colonies())))
		}
	}
	return update(o.Remember, func(r *remembered) {
		r.forget(func(c knownColony, login string) bool {
			return slices.ContainsFunc(o.Hosts, func(name string) bool { return c.loginOf(name) == login })
		})
	})
}
