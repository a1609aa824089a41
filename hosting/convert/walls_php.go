// This file gives PHP sites their own users. Afterwards each has one, or explicitly names the user
// of the machine's FPM.

package convert

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/controller"
	"github.com/honeyant/honeyant/internal/shell"
)

func lacksUser(s spec.Site) bool { return s.UID == 0 && s.PHPUser == "" }

func siteNames(w *controller.Wall) (names []string) {
	for _, s := range w.Sites {
		names = append(names, s.Name)
	}
	return names
}

func describeOwnUser(ctx context.Context, c Colony, w *controller.Wall, all []controller.Wall) (text, keep string) {
	dir, user := shell.Word(c.Mount+w.Path), spec.WebUser(w.Owner)
	if !w.SharesUser() {
		return c.Mount + w.Path + " closes to all but its site's user.", fmt.Sprintf("honeyant walls open %s --mode %04o", dir, w.Mode&0o777)
	}
	text = fmt.Sprintf("%s and all files in it go to a new user of %s. Other users and their cron jobs lose them.", c.Mount+w.Path, spec.Listed(siteNames(w)))
	if slices.ContainsFunc(all, func(other controller.Wall) bool { return other.Path != w.Path && other.SharesUser() }) {
		// A pasted chown would take a second site down, so only site add names it.
		text += fmt.Sprintf(" Only one site can go back to %s; `honeyant site add %s --replace --user %[1]s` says how.", user, shell.Word(w.Sites[0].Name))
		return text + Leftovers(ctx, c.Mount, all), ""
	}
	keep = fmt.Sprintf("chown -R %s: %s", user, dir)
	for _, s := range w.Sites {
		keep += fmt.Sprintf(" && honeyant site add %s --replace --user %s", shell.Word(s.Name), user)
	}
	return text + Leftovers(ctx, c.Mount, all), keep
}

// Leftovers names what a site may lose with the user of the machine's FPM, or returns "".
func Leftovers(ctx context.Context, mount string, all []controller.Wall) string {
	found, _ := controller.Leftovers(ctx, mount, all) // it is only a hint
	if len(found) == 0 {
		return ""
	}
	for i := range found {
		found[i] = mount + found[i]
	}
	return fmt.Sprintf(" The web server's user also owns %s. If the site needs such a path: chown -R --reference=SITE_DIRECTORY PATH", spec.Listed(found))
}

// convertPHP takes the reason why the sites must stay in the machine's FPM, or "".
func convertPHP(ctx context.Context, c Colony, w *controller.Wall, all []controller.Wall, why string) (string, error) {
	names := spec.Listed(siteNames(w))
	if why == "" {
		id, err := giveUser(ctx, c, w, all)
		if err == nil {
			return fmt.Sprintf("%s runs as %s, and %s is closed to other users.", names, spec.OwnUserName(id), c.Mount+w.Path), nil
		}
		if !errors.As(err, new(unfit)) || !w.SharesUser() {
			return "", err
		}
		why, _, _ = strings.Cut(honeyant.Plain(err), "\n")
	}
	if !w.SharesUser() {
		return stays(c, w, why), nil
	}
	user := spec.WebUser(w.Owner)
	if spec.IsWebUser(w.Owner) && w.Path != "/" && len(w.Drives)+len(w.Services) == 0 {
		if err := closeUnlessNeeded(ctx, c, w); err != nil {
			return "", err
		}
	}
	for _, s := range w.Sites {
		if err := nameUser(ctx, c, s.Key(), user); err != nil {
			return "", err
		}
	}
	return fmt.Sprintf("%s keeps --user %s, because %s", names, user, why), nil
}

// closeUnlessNeeded leaves a directory to the web server's user, who owns it.
func closeUnlessNeeded(ctx context.Context, c Colony, w *controller.Wall) error {
	why, err := namedByProgram(ctx, c, w)
	if err != nil || why != "" {
		return err
	}
	return c.Changes.SetTop(ctx, w, controller.Top{Owner: w.Owner}, OpenDirectory, c.Say)
}

// nameUser needs no trial, since the site goes on as it runs.
func nameUser(ctx context.Context, c Colony, key, user string) error {
	return c.Registry().Update(ctx, key, func(old []byte) ([]byte, error) {
		var s spec.Site
		if len(old) == 0 {
			return nil, nil
		}
		if err := json.Unmarshal(old, &s); err != nil || s.PHP == "" || !lacksUser(s) {
			return old, err
		}
		s.PHPUser = user
		return json.Marshal(s)
	})
}

// unfit says that a site cannot have its own user, and is as it was.
type unfit struct{ error }

func (u unfit) Unwrap() error { return u.error }

// giveUser gives one user to all PHP sites behind a wall, with all files.
func giveUser(ctx context.Context, c Colony, w *controller.Wall, all []controller.Wall) (uint32, error) {
	id, err := spec.TakeID(ctx, c.Registry(), w.KeptID(all))
	if err != nil {
		return 0, err
	}
	r := controller.Request{Sites: slices.Clone(w.Sites), Replace: true}
	for i := range r.Sites {
		r.Sites[i].UID, r.Sites[i].Home, r.Sites[i].PHPUser = id, w.Path, ""
	}
	err = c.Changes.Check(ctx, r)
	if errors.Is(err, honeyant.Invalid) {
		return 0, unfit{err}
	}
	if err != nil {
		return 0, err
	}
	p, err := controller.Enclose(ctx, c.Call, w.Path, id, r)
	if err != nil {
		return 0, err
	}
	err = c.Changes.Perform(ctx, p, controller.EncloseScript(OpenDirectory), c.Say)
	if err != nil && p.Undoing && p.Ended && p.Class == honeyant.Invalid {
		return 0, unfit{err}
	}
	return id, err
}
