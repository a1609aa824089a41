package fleet

import (
	"bytes"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/dist"
	"github.com/honeyant/honeyant/internal/version"
)

const gatewayName = "honeyant-gateway"

//go:embed gateway.sh
var gatewaySource string

var gatewayScript = shorten(gatewaySource)

// gatewayFacts are what `look` of gateway.sh finds on a machine.
type gatewayFacts struct {
	program, sum string // "" if there is none
	ours         string // where Up has installed it
	unit, before bool   // it has a service; there is a program to go back to
}

// errOtherVersion keeps a stale program from replacing a gateway.
var errOtherVersion = errors.New("build both programs with `make build`, or take both from one release")

func (h *host) doGateway(ctx context.Context, words ...string) (string, error) {
	return h.do(ctx, call{script: gatewayScript, words: words})
}

func (h *host) findGateway(ctx context.Context) (gatewayFacts, error) {
	text, err := h.doGateway(ctx, "look", path.Dir(h.program))
	found := map[string]string{}
	for line := range strings.Lines(text) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		found[key] = value
	}
	return gatewayFacts{found["program"], found["sum"], found["ours"], found["unit"] != "", found["before"] != ""}, err
}

// gatewayFor returns the gateway that lies beside the honeyant for a machine, or beside this one.
func (f *fleet) gatewayFor(ctx context.Context, h *host) (*program, error) {
	f.reading.Lock()
	defer f.reading.Unlock()
	if p := f.gateways[h.arch]; p != nil {
		return p, nil
	}
	for _, near := range append([]string{f.o.Program}, f.o.Programs...) {
		if real, err := filepath.EvalSymlinks(near); err == nil {
			near = real
		}
		for _, name := range []string{gatewayName, gatewayName + "-linux-" + h.arch} {
			file := filepath.Join(filepath.Dir(near), name)
			if arch, err := archOfFile(file); err == nil && arch == h.arch {
				f.gateways[arch], err = newProgram(file)
				return f.gateways[arch], err
			}
		}
	}
	if f.o.Build != nil {
		p, err := f.build(ctx, gatewayName, h.arch)
		f.gateways[h.arch] = p
		return p, err
	}
	return nil, fmt.Errorf("there is no gateway for %s in %s: run `make build`, or put %s-linux-%[1]s from the release there", h.arch, filepath.Dir(f.o.Program), gatewayName)
}

// stageGateway copies a gateway beside its place, and checks that it runs and has this version.
func (f *fleet) stageGateway(ctx context.Context, h *host, p *program, to string) error {
	raw, err := p.bytes()
	if err != nil {
		return err
	}
	f.say(h, "copying the gateway there")
	var said struct{ Version string }
	err = h.ask(ctx, &said, call{script: gatewayScript, words: []string{"stage", to, p.sum}, input: bytes.NewReader(raw), limit: copyTime})
	if err == nil && said.Version != version.Text() {
		err = fmt.Errorf("%s has version %s, and honeyant %s: %w", p.path, said.Version, version.Text(), errOtherVersion)
	}
	if err != nil {
		_, _ = h.doGateway(context.WithoutCancel(ctx), "unstage", to) // the next copy replaces it
	}
	return err
}

// checkGateway finds, before anything is changed, that Up has no gateway for a machine.
func (f *fleet) checkGateway(ctx context.Context, h *host, plan Plan) error {
	if !h.gateway {
		return nil
	}
	g, err := h.findGateway(ctx)
	if err != nil || g.program != "" {
		return err
	}
	if _, err = f.gatewayFor(ctx, h); err == nil && plan.DryRun {
		f.say(h, "would get the gateway")
	}
	return err
}

// installGateway installs the program and its service where there is none. `honeyant gateway add`
// starts it.
func (f *fleet) installGateway(ctx context.Context, h *host) error {
	if !h.gateway {
		return nil
	}
	g, err := h.findGateway(ctx)
	if err != nil {
		return err
	}
	p, err := f.gatewayFor(ctx, h)
	if g.program != "" {
		if err == nil && p.sum != g.sum {
			f.say(h, "keeps its gateway; honeyant upgrade replaces it")
		}
		return h.doAll(ctx, gatewayService(h, g, g.program))
	}
	if err != nil {
		return err
	}
	to := path.Join(path.Dir(h.program), gatewayName)
	if h.owner != "" { // that directory belongs to packages
		to = path.Join(path.Dir(dist.Program), gatewayName)
	}
	if err := f.stageGateway(ctx, h, p, to); err != nil {
		return err
	}
	steps := append([]call{{words: []string{"note", "gateway", to}}}, gatewayService(h, g, to)...)
	// The program comes last: with it, a later run takes all for done.
	if err := h.doAll(ctx, append(steps, call{script: gatewayScript, words: []string{"install", to}})); err != nil {
		return err
	}
	if slices.Contains(h.allow, "sites") {
		f.say(h, "the gateway is installed")
	} else {
		f.say(h, "the gateway is installed; there, honeyant gateway add starts it")
	}
	return nil
}

// gatewayService returns the steps that install the service of a program, if there is none.
func gatewayService(h *host, g gatewayFacts, program string) (steps []call) {
	if g.unit {
		return nil
	}
	for _, file := range dist.GatewayFiles(h.manager, program) {
		steps = append(steps, call{words: []string{"file", file.Path, fmt.Sprintf("%o", file.Mode)}, input: strings.NewReader(file.Text)})
	}
	return steps
}

func (h *host) doAll(ctx context.Context, steps []call) error {
	for _, step := range steps {
		if _, err := h.do(ctx, step); err != nil {
			return err
		}
	}
	return nil
}

// replaceGateways upgrades the installed gateways or takes them back, and stops at the first that
// fails. Running ones hand their sockets over.
func (f *fleet) replaceGateways(ctx context.Context, change Change) error {
	for _, h := range f.hosts {
		g, err := h.findGateway(ctx)
		switch {
		case err != nil, g.program == "":
		case !change.Back:
			err = f.upgradeGateway(ctx, h, g, change.Finish)
		case g.before:
			var said string
			if said, err = h.doGateway(ctx, "back", g.program); said != "" {
				f.say(h, "keeps the new gateway: the old one would not serve what `honeyant gateway add` has added there")
			} else if err == nil {
				f.say(h, "has the old gateway")
			}
		}
		if err != nil {
			return fmt.Errorf("%s: its gateway was not replaced: %w\nRun the command again to resume", h.name, err)
		}
	}
	return nil
}

func (f *fleet) upgradeGateway(ctx context.Context, h *host, g gatewayFacts, finish bool) error {
	p, err := f.gatewayFor(ctx, h)
	if err == nil && p.sum == g.sum {
		return nil
	}
	if err == nil {
		if err = f.stageGateway(ctx, h, p, g.program); err != nil && !errors.Is(err, errOtherVersion) {
			return err
		}
	}
	if err != nil && finish {
		return h.checkGatewayVersion(ctx, g, err)
	}
	if err != nil { // an old gateway works with a new daemon until the finish
		f.say(h, "WARNING: it keeps its old gateway, because %s. Replace it before you finish the upgrade: it serves no files from a mount that is made afterwards", honeyant.Plain(err))
		return nil
	}
	if _, err := h.doGateway(ctx, "exchange", g.program); err != nil {
		return err
	}
	f.say(h, "has the new gateway")
	return nil
}

// checkGatewayVersion holds the finish back for a gateway that could not be replaced, unless a
// package or a person has done that.
func (h *host) checkGatewayVersion(ctx context.Context, g gatewayFacts, why error) error {
	var said struct{ Version string }
	if err := h.ask(ctx, &said, call{script: gatewayScript, words: []string{"version", g.program}}); err == nil && said.Version == version.Text() {
		return nil
	}
	return fmt.Errorf("%w. The finish waits until %s is replaced or removed, since an old gateway serves no files from a mount that is made afterwards", why, g.program)
}

// stopGateway stops a gateway that Up has installed: its downloads would keep the mounts busy.
func (f *fleet) stopGateway(ctx context.Context, h *host) error {
	g, err := h.findGateway(ctx)
	if err == nil && g.ours != "" {
		f.say(h, "stopping the gateway")
		_, err = h.doGateway(ctx, "stop", g.ours, h.manager)
	}
	return err
}

// removeGateway uninstalls a gateway that Up has installed. Another one may serve more than the
// colony, and stays.
func (f *fleet) removeGateway(ctx context.Context, h *host) error {
	g, err := h.findGateway(ctx)
	if err != nil || g.ours == "" {
		if g.program != "" {
			f.say(h, "%s stays, because honeyant up did not install it", g.program)
		}
		return err
	}
	said, err := h.doGateway(ctx, "remove", g.ours, h.manager)
	if err == nil {
		f.say(h, "the gateway is uninstalled\n%s", said)
	}
	return err
}
