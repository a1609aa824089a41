// This file defines the paths that a static or PHP site serves beyond the usual files of a site. A
// record that names none publishes none.

package spec

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/internal/private"
	"github.com/honeyant/honeyant/internal/shell"
)

// The values of Site.Private. The first means the same as none.
const (
	HidePrivate    = "hide"
	PublishPrivate = "publish"
)

// Rule returns what the site's flags say about its files.
func (s Site) Rule() private.Rule {
	r := private.Rule{Published: s.Publish, RunsPHP: s.PHP != "", ServesSource: slices.Contains(s.Expose, "php")}
	if s.Private == PublishPrivate {
		r.Published = []string{private.All}
	}
	return r
}

// PublishCommand returns the command that makes a stored site serve some paths.
func (s Site) PublishCommand(paths ...string) string {
	words := []string{"honeyant site add", shell.Word(s.Name), "--replace"}
	if s.Release.App != "" {
		words = []string{"honeyant app publish", s.Release.App}
	}
	for _, p := range paths {
		if s.Release.App == "" {
			words = append(words, "--publish")
		} else if strings.HasPrefix(p, "-") {
			p = "./" + p
		}
		words = append(words, shell.Word(p))
	}
	return strings.Join(words, " ")
}

// mergePublished adds typed paths to the earlier ones. An empty entry removes all earlier ones. A
// path may be typed as in an address, or with the served directory before it.
func mergePublished(typed, before []string, dir string) (all []string) {
	if !slices.Contains(typed, "") {
		all = slices.Clone(before)
	}
	full, _ := filepath.Abs(dir) // without it, the path counts as typed
	for _, p := range typed {
		if p == "" {
			continue
		}
		p = path.Clean(p)
		if rest, inside := strings.CutPrefix(p+"/", full+"/"); inside && dir != "" {
			p = rest
		}
		all = append(all, path.Clean(strings.TrimPrefix(p, "/")))
	}
	slices.Sort(all)
	return slices.Compact(all)
}

func (s Site) checkPublished() error {
	if len(s.Publish) > 0 && s.Root+s.PHP == "" {
		return errors.New("--publish is for static files and --php")
	}
	for _, p := range s.Publish {
		switch {
		case !fs.ValidPath(p) || strings.Contains(p, "*"):
			return fmt.Errorf("--publish %q: name one file or directory in the site, such as downloads", p)
		case private.IsAlwaysHidden(p):
			return fmt.Errorf("--publish %s: no site serves that name; copy what visitors need to another one", p)
		}
		if err := checkText(p); err != nil {
			return err
		}
	}
	return nil
}
