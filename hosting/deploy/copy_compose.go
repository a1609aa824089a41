// This file refuses the copy of a Compose project whose file would make it share something with the
// original, such as a named network, in which each could reach the other's database.

package deploy

import (
	"context"
	"slices"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/source"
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
	if err := c.checkApart(theirs, ours); err != nil {
		return err
	}
	if names := ours.Services(); len(names) > 1 {
		c.notice("All of the project's containers run in the copy, also any that does background work: %s.", spec.Listed(names))
	}
	return c.findPort(ctx, c.Next, r)
}

func (c *Copy) checkApart(theirs, ours *source.ComposeProject) error {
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
	taken := theirs.Claims(theirs.Entries())
	shared := slices.DeleteFunc(ours.Claims(published), func(claim string) bool { return !slices.Contains(taken, claim) })
	if len(shared) == 0 {
		return nil
	}
	return refusal("nothing was changed, because the Compose file would make the copy share with %s: %s. "+
		"Remove each from the file and deploy that, or let a variable choose it and give the copy another value with --env-file", c.order.From, spec.Listed(printable(shared)))
}
