// This file packs a commit. The request names the working directory, by which the colony and this
// machine know the application, but has nothing from it.

package source

import (
	"context"
	"errors"
	"fmt"
	"path"
	"path/filepath"
	"strings"

	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/spec"
)

// PackCommit is Pack for a commit, which must stay open until the request is sent.
func (r *Request) PackCommit(ctx context.Context, c *Commit) (left []string, err error) {
	envFile := r.EnvFile
	r.unpacked, r.Commit = c, c.ID
	left, err = r.Pack(ctx, c.Dir)
	r.Source = c.source
	if err != nil {
		return nil, errors.New(strings.ReplaceAll(err.Error(), c.Dir, fmt.Sprintf("%s of commit %.7s", c.source, c.ID)))
	}
	r.EnvFile = r.entryOf(envFile)
	for _, e := range r.Manifest.Entries {
		if why := c.lacking[path.Join(c.below, e.Path)]; why != "" {
			return nil, fmt.Errorf("%s %s\nTo deploy without it, list it in %s", e.Path, why, manifest.IgnoreFile)
		}
	}
	return left, nil
}

// contents returns the directory that has the files of the manifest.
func (r *Request) contents() string {
	if r.unpacked != nil {
		return r.unpacked.Dir
	}
	return r.Source
}

// readGit returns what git says about the request's files.
func (r *Request) readGit(ctx context.Context) Git {
	if r.unpacked != nil {
		return r.unpacked.git(ctx, r.Manifest)
	}
	return ReadGit(ctx, r.Source, r.Manifest)
}

// git has only the commit's own rules. They tell which live files no commit can bring.
func (c *Commit) git(ctx context.Context, m *manifest.Manifest) Git {
	g := Git{Dir: c.below}
	if !g.addRulesAbove(c.Dir) {
		g.Rules = nil
	}
	g.addRules(path.Join(".", g.Dir), filepath.Join(c.Dir, ".gitignore"))
	for _, e := range m.Entries {
		if e.IsDir() && !spec.IsPackagePath(e.Path) {
			g.addRules(path.Join(g.Dir, e.Path), filepath.Join(c.Dir, e.Path, ".gitignore"))
		}
	}
	g.Commit = askGit(ctx, c.source, "log", "-1", "--no-show-signature", "--format=%h by %an", c.ID, "--")
	g.Origin = originOf(ctx, c.source, g.Dir)
	matched := Git{Dir: g.Dir, Rules: g.Rules, Commit: c.ID}.Ignored(m.Entries)
	for _, e := range m.Entries {
		if matched.Covers(e.Path) || IsLocalSetting(e.Path) {
			g.Tracked = append(g.Tracked, e.Path)
		}
	}
	return g
}
