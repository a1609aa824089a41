// This file starts and stops an application's FPM with its environment. FPM's settings cannot hold
// an empty value or a line break, so they refer to variables of the master process. The master is
// root, so those have names without meaning to it. Only root can read the file with the values.

package agent

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/internal/host/phpfpm"
	"github.com/honeyant/honeyant/internal/lazyregexp"
)

var variableName = lazyregexp.New(`^[\w.-]+$`)

// StartApp runs the FPM of an application from now on, and returns once that listens.
func (p *Pools) StartApp(ctx context.Context, id uint32, env map[string]string) error {
	p.mu.Lock()
	p.apps[id] = env
	err := errors.Join(os.MkdirAll(p.dir, 0o700), p.startAll(ctx, []uint32{id}))
	p.mu.Unlock()
	if err != nil {
		return err
	}
	_, err = phpfpm.Reach(ctx, p.file(id, "sock"))
	return err
}

// StopApp returns once its scripts have ended. The next FPM has none of them in its cache.
func (p *Pools) StopApp(ctx context.Context, id uint32) error {
	p.mu.Lock()
	delete(p.apps, id)
	delete(p.started, id)
	_, never := os.Stat(p.file(id, "conf"))
	p.mu.Unlock()
	if never != nil {
		return nil
	}
	_, err := p.systemd.Systemctl(ctx, "stop", poolUnit(id))
	return err
}

// poolEnvironment returns lines for FPM's settings, and the text of systemd's EnvironmentFile.
// The former change with the latter.
func poolEnvironment(env map[string]string) (names, values string) {
	escape := strings.NewReplacer(`\`, `\\`, `"`, `\"`, "`", "\\`", `$`, `\$`)
	for i, name := range slices.Sorted(maps.Keys(env)) {
		if variableName.MatchString(name) {
			names += fmt.Sprintf("env['%s'] = '$HONEYANT_VALUE_%d'\n", name, i)
			values += fmt.Sprintf("HONEYANT_VALUE_%d=\"%s\"\n", i, escape.Replace(env[name]))
		}
	}
	if names == "" {
		return "", ""
	}
	return fmt.Sprintf("%s; values: %x\n", names, sha256.Sum256([]byte(values))), values
}

func (p *Pools) writeValues(id uint32, values string) error {
	if values == "" {
		return os.RemoveAll(p.file(id, "env"))
	}
	return os.WriteFile(p.file(id, "env"), []byte(values), 0o600)
}
