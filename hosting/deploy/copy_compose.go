// This file refuses the copy of a Compose project whose file would make it share something with the
// original, such as a named network, in which each could reach the other's database.

package deploy

import (
	"context"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/source"
	"github.com/honeyant/honeyant/internal/parse/dotenv"
)

// checkProject also finds the project's port.
func (c *Copy) checkProject(ctx context.Context, r *source.Request) error {
	o := c.original
	if c.Next.Spec.Kind != spec.ComposeApp || c.Next.Spec.Dockerfile {
		return nil
	}
	r.Compose = map[string][]byte{}
	for _, e := range c.files.Entries {
		if source.ComposeMayRead(e) && e.Path != source.EnvFile && e.Size <= source.MaxComposeBytes && !spec.IsPackagePath(e.Path) {
			text, err := c.from.Store.ReadFile(e.Sum)
			if err != nil {
				return err
			}
			r.Compose[e.Path] = text
		}
	}
	c.offered, o.offered, o.dotEnv = c.files.Entries, c.files.Entries, c.envFile
	theirs, err := readProject(ctx, o, o.Current, r)
	if err != nil {
		return err
	}
	ours, err := readProject(ctx, c.Application, c.Next, r)
	if err != nil {
		return err
	}
	paths, err := c.sharedPaths(r)
	if err != nil {
		return err
	}
	if err := c.checkApart(theirs, ours, paths); err != nil {
		return err
	}
	if names := ours.Services(); len(names) > 1 {
		c.notice("All of the project's containers run in the copy, also any that does background work: %s.", spec.Listed(names))
	}
	return c.findPort(ctx, c.Next, r)
}

func (c *Copy) checkApart(theirs, ours *source.ComposeProject, paths []string) error {
	was, s := &c.original.Current.Spec, &c.Next.Spec
	published := ours.Entries()
	if len(s.Sites) > 0 {
		web, _ := ours.Web(c.order.Name, s.AskedPort) // then it differs, or findPort explains it
		theirWeb, _ := theirs.Web(c.order.From, was.Port)
		if len(was.Sites) > 0 && c.order.Port == 0 && (web.Service != theirWeb.Service || web.Target != theirWeb.Target) {
			return refusal("the Compose file has several ports, and %s has the number of its site's. "+
				"Let a variable choose that number, as in \"${WEB_PORT:-%d}:%d\", and give the copy another with --env-file and --port", c.order.From, was.Port, theirWeb.Target)
		}
		_, published, _ = ours.PublishedPort(c.order.Name, s.AskedPort)
	}
	shared := sharedWith(theirs, nil, ours.Claims(published))
	shared = slices.Compact(slices.Sorted(slices.Values(append(shared, paths...))))
	if len(shared) == 0 {
		return nil
	}
	return refusal("nothing was changed, because the Compose file would make the copy share with %s: %s. "+
		"Remove each from the file and deploy that, or let a variable choose it and give the copy another value with --env-file", c.order.From, spec.Listed(printable(shared)))
}

// sharedPaths names the paths outside the copy through which it would write to the original's data,
// or read its secrets. The engine follows links, and no owner or mode keeps it out.
func (c *Copy) sharedPaths(r *source.Request) (shared []string, _ error) {
	o := c.original
	theirs, err := c.pathUses(r, o.Dir(), dotenv.Skim(c.envFile, o.Current.Env))
	if err != nil {
		return nil, err
	}
	ours, err := c.pathUses(r, c.Dir(), dotenv.Skim(c.dotEnv, c.Next.Env))
	if err != nil {
		return nil, err
	}
	home := resolved(o.Dir())
	for _, use := range ours {
		isUsed := func(other source.PathUse) bool { return other.Path == use.Path }
		isTheirs := spec.KeyWithin(use.Path, home) || slices.ContainsFunc(theirs, isUsed)
		isSecret := use.HasSecret || spec.KeyWithin(use.Path, home)
		if isTheirs && (use.IsWritten || isSecret && !c.order.WithSecrets) {
			shared = append(shared, "the path "+use.Path)
		}
	}
	return shared, nil
}

// pathUses returns those that lead out of a project's directory, if it has the original's links.
func (c *Copy) pathUses(r *source.Request, dir string, env map[string]string) (outside []source.PathUse, _ error) {
	project, err := skimOffered(r, c.offered, env)
	if err != nil {
		return nil, err
	}
	original := c.original.Dir()
	for _, use := range project.PathUses() {
		switch {
		case strings.HasPrefix(use.Path, "~"), source.IsMachinePath(use.Path):
		case path.IsAbs(use.Path):
			use.Path = resolved(use.Path)
		case !filepath.IsLocal(use.Path):
			use.Path = resolved(path.Join(dir, use.Path))
		default:
			use.Path = resolved(path.Join(original, use.Path))
			if spec.KeyWithin(use.Path, resolved(original)) || spec.IsDotEnvTarget(use.Path) {
				continue
			}
		}
		if use.HasSecret || !source.IsMachinePath(use.Path) {
			outside = append(outside, use)
		}
	}
	return outside, nil
}

// resolved follows the links in as much of an absolute path as this machine has.
func resolved(name string) string {
	if actual, err := filepath.EvalSymlinks(name); err == nil {
		return actual
	}
	if name == path.Dir(name) {
		return name
	}
	return path.Join(resolved(path.Dir(name)), path.Base(name))
}
