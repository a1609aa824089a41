// This file decides whether a directory runs by its Dockerfile, and which of its files the build
// sees. A Compose file or a Procfile wins over it, but static files never do without a flag.

package source

import (
	"bytes"
	"fmt"
	"path"
	"path/filepath"
	"slices"

	"github.com/moby/patternmatcher"
	"github.com/moby/patternmatcher/ignorefile"

	"github.com/honeyant/honeyant/api/manifest"
)

// Dockerfile is the name of that file, at the top of a directory.
const Dockerfile = "Dockerfile"

const dockerIgnore = ".dockerignore"

// readDockerfile notes what the receiver must know before the files arrive.
func (c *Checkout) readDockerfile(dir string) {
	c.Dockerfile = readAtMost(filepath.Join(dir, Dockerfile), MaxComposeBytes+1)
	if c.Dockerfile != nil {
		c.DockerIgnore = readAtMost(filepath.Join(dir, dockerIgnore), MaxComposeBytes+1)
	}
}

// DockerfileWays returns the ways of a first deploy without a flag, with the Dockerfile among them.
// It returns nil if the directory has none, or runs in another way by itself.
func (r *Request) DockerfileWays() []Way {
	if !r.offers(Dockerfile) {
		return nil
	}
	isStatic := func(w Way) bool { return w.Flag == StaticFlag }
	ways := slices.DeleteFunc(r.Ways(), func(w Way) bool { return isStatic(w) && NeedsBuild(r.Manifest) })
	own := Way{Sign: "a Dockerfile", Runs: "a container", Flag: DockerfileFlag}
	switch {
	case len(ways) != 1:
	case isStatic(ways[0]):
		return []Way{own, ways[0]}
	case ways[0].Flag == ComposeFlag, ways[0].Flag == ProcfileFlag:
		return nil
	}
	ways = slices.DeleteFunc(ways, isStatic) // that would publish the source
	if len(ways) == 1 && ways[0].Command != nil {
		ways = nil // a start script is what such an image runs
	}
	return append(ways, own)
}

// BuildContext returns the manifest without what the .dockerignore hides from a build. In doubt an
// entry stays, since the engine reads that file too.
func (r *Request) BuildContext() (*manifest.Manifest, error) {
	dockerfile, _ := r.Manifest.Find(Dockerfile)
	if dockerfile.Target != "" || r.offers(Dockerfile+dockerIgnore) || len(r.Checkout.DockerIgnore) > MaxComposeBytes {
		return r.Manifest, nil
	}
	lines, err := ignorefile.ReadAll(bytes.NewReader(r.Checkout.DockerIgnore))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", dockerIgnore, err)
	}
	patterns, err := patternmatcher.New(lines)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", dockerIgnore, err)
	}
	needed := map[string]bool{Dockerfile: true, dockerIgnore: true}
	for _, e := range slices.Backward(r.Manifest.Entries) { // a directory follows its entries
		if hidden, err := patterns.MatchesOrParentMatches(e.Path); !hidden || err != nil || needed[e.Path] {
			needed[e.Path], needed[path.Dir(e.Path)] = true, true
		}
	}
	entries := slices.DeleteFunc(slices.Clone(r.Manifest.Entries), func(e manifest.Entry) bool { return !needed[e.Path] })
	return &manifest.Manifest{Entries: entries}, nil
}
