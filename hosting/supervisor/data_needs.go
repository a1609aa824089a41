// This file lets releases share a rehearsal if their definitions, programs and packages are the
// same. A release that cannot be read shares none.

package supervisor

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/lazyregexp"
)

// packageFile matches the paths of packages, of their lists, of compiled code, and of scripts that
// name programs. Such a script need not be executable: the command may be `sh start.sh`.
var packageFile = lazyregexp.New(strings.Join([]string{
	`(^|/)(node_modules|vendor|site-packages|\.?venv|requirements)/`,
	`(^|/)(requirements[^/]*\.(txt|in)|Pipfile|pyproject\.toml|setup\.(py|cfg))$`,
	`(^|/)(package\.json|composer\.json|deno\.jsonc?|Gemfile|go\.(mod|sum)|Cargo\.toml|mix\.exs)$`,
	`(^|/)\.(tool-versions|nvmrc|[a-z]+-version)$`,
	`\.(ba)?sh$|(^|/)Procfile(\.[^/]*)?$`,
	`[.-]lock(b|\.json|\.yaml)?$`,
	`\.(so(\.\d+)*|node|jar|war|class|dll|beam|wasm|whl|pyz|phar)$`,
}, "|"))

// StartNote names this machine's file on how a definition has started here.
func (k *DataWatch) StartNote(def spec.Service) string {
	def.Release.Restarts = 0
	def.OpenPorts, def.AllowFrom = nil, nil // they ask nothing of a machine
	return k.noteOn(def)
}

// SharedNote is StartNote for all releases that need the same of a machine. Only the command of an
// application has one: each release of a Compose project is tried by itself.
func (k *DataWatch) SharedNote(ctx context.Context, def spec.Service) string {
	if !k.isApp() || k.line() != nil || def.Release.Check() != nil {
		return ""
	}
	env, err := spec.ReleaseEnvironment(ctx, registry.Client{Call: k.call}, def.Release)
	if err != nil {
		return ""
	}
	tree, err := openTree(ctx, &k.Service, 0)
	if err != nil {
		return ""
	}
	defer tree.Close()
	files, err := tree.Store.Manifest(def.Release.Files)
	if err != nil {
		return ""
	}
	return k.noteOn(needsOf(def, files.Entries, env))
}

func (k *DataWatch) noteOn(subject any) string {
	text, _ := json.Marshal(subject) // it has only plain values
	return filepath.Join(k.NodeDir, "starts", fmt.Sprintf("%.16x-%d", sha256.Sum256(text), k.record.Load().Generation))
}

// needs is the part of a release that may work on one machine, and fail on another.
type needs struct {
	Definition spec.Service
	Files      []manifest.Entry  // programs, packages, and links out of the release
	Paths      map[string]string // the variables that name files of the machine
}

func needsOf(def spec.Service, files []manifest.Entry, env map[string]string) needs {
	def.Release = spec.Release{App: def.Release.App}
	def.OpenPorts, def.AllowFrom = nil, nil
	files = slices.DeleteFunc(slices.Clone(files), func(e manifest.Entry) bool {
		isProgram := e.Sum != "" && e.Mode&0o111 != 0
		return !isProgram && !filepath.IsAbs(e.Target) && !packageFile.MatchString(e.Path)
	})
	env = maps.Clone(env)
	maps.DeleteFunc(env, func(name, value string) bool {
		return !filepath.IsAbs(value) && !strings.HasSuffix(name, "PATH") && !strings.HasPrefix(name, "LD_")
	})
	return needs{def, files, env}
}
