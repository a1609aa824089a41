// Package container sets a machine up from the environment of its container: it creates or joins a
// colony, applies the settings, and runs the gateway. See doc/guides/containers.md.
package container

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/daemon"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/lazyregexp"
	"github.com/honeyant/honeyant/internal/parse"
	"github.com/honeyant/honeyant/internal/parse/saved"
	"github.com/honeyant/honeyant/provision/doctor"
)

const prefix = "HONEYANT_"

// Secrets names the variables that child processes must not inherit.
var Secrets = []string{prefix + "TOKEN", prefix + "PASSWORD"}

// Settings are what the environment asks for. An empty field changes nothing.
type Settings struct {
	// Held says that another container keeps the mounts while this one is replaced.
	Held bool

	restore bool // never create a colony
	place   daemon.NodeOptions
	join    api.Join
	mount   string
	gateway gateway
	allow   *spec.AllowedRoles

	capacity, memory *config.Size

	refused  bool // the stored settings stay
	warnings []alerts.Finding
	stranded atomic.Pointer[[]alerts.Finding] // about other containers

	gatewayFailed atomic.Pointer[time.Time] // when it last failed twice in a row
}

// Read checks the variables in environ, for the node in dir. It stores nothing. Its error lists
// every fault, and quotes no secret. A member gets Findings instead. Kind: Invalid.
func Read(dir string, environ []string) (*Settings, error) {
	s := &Settings{place: daemon.NodeOptions{Dir: dir}}
	var f faults
	var capacity, memory, holder, restore, sites, allow string
	unknown := fill(environ, map[string]*string{
		"join": &s.join.Address, "token": &s.join.Token, "name": &s.place.Name, "listen": &s.place.Listen, "advertise": &s.place.Advertise,
		"zone": &s.place.Zone, "capacity": &capacity, "memory": &memory, "mount": &s.mount, "holder": &holder, "restore": &restore,
		"site": &sites, "user": &s.gateway.user, "password": &s.gateway.password, "key_file": &s.place.KeyFile, "allow": &allow,
	})
	s.capacity, s.memory = f.size("capacity", capacity), f.size("memory", memory)
	s.place.NoStore = s.capacity != nil && *s.capacity == config.NoCapacity
	s.Held, s.restore = f.yes("holder", holder), f.yes("restore", restore)
	if s.mount != "" {
		s.mount = filepath.Clean(s.mount)
	}
	s.gateway.sites, s.gateway.root = strings.Fields(strings.ReplaceAll(sites, ",", " ")), s.mount
	s.gateway.check(&f)
	s.allow = f.consent(allow)
	s.checkKey(&f)
	for setting, address := range map[string]*string{"listen": &s.place.Listen, "advertise": &s.place.Advertise} {
		if _, err := config.ParseAddress(*address, config.DefaultPort); *address != "" && err != nil {
			f.add(setting, "%s", honeyant.Plain(err))
			*address = ""
		}
	}
	if s.Member() {
		s.warnOfUnknown(unknown)
		s.warnOfToken()
	} else {
		f = append(unknown, f...) // a lost JOIN would create a colony
		s.checkJoin(&f)
	}
	if _, err := s.config(); err != nil {
		f.addConfig(err)
	}
	return s, s.refuse(f)
}

func (s *Settings) checkJoin(f *faults) {
	j := &s.join
	if j.Address == "" {
		if j.Token != "" {
			f.add("join", "a token needs the address of a member, such as 10.0.0.1")
		}
		if at := s.place.Advertise; at == honeyant.NAT || at == daemon.SeenAddress {
			f.add("advertise", "the first machine needs an address that others can reach; %q is for joining", at)
		}
		return
	}
	// It may be the whole line that `token create` prints.
	if _, err := config.ParseAddress(j.Address, config.DefaultPort); err != nil || strings.Contains(j.Address, "hat1-") {
		f.add("join", "give only the address of a member, such as 10.0.0.1 or 10.0.0.1:7268")
	}
	j.Token = saved.Trim(j.Token)
	if _, err := cluster.ParseToken(j.Token); err != nil {
		f.add("token", "%s; `honeyant token create` on a member prints one", honeyant.Plain(err))
	}
}

// config returns the stored configuration with these settings.
func (s *Settings) config() (*config.Config, error) {
	p := s.place
	p.NoStore = false // a store that has data must first hand them over
	if p.Advertise == daemon.SeenAddress {
		p.Advertise = "" // joining finds it
	}
	c, err := p.Config()
	if err != nil {
		return nil, err
	}
	if s.memory != nil {
		c.Memory = *s.memory
	}
	if s.capacity != nil && len(c.Stores) == 0 && !s.place.NoStore {
		c.Stores = []config.Store{{Path: filepath.Join(c.Dir, config.Default().Stores[0].Path)}}
	}
	if s.capacity != nil && len(c.Stores) > 0 {
		c.Stores[0].Capacity = *s.capacity
	}
	if s.mount != "" && (len(c.Mounts) == 0 || c.Mounts[0].Path != s.mount) {
		c.Mounts = []config.Mount{{Volume: "main", Path: s.mount}}
	}
	return c, c.Validate()
}

// Check finds what the container lacks for these settings. It stores nothing. Kind: Invalid.
func (s *Settings) Check(ctx context.Context) error {
	f := s.lacks()
	if s.refused {
		return f.err()
	}
	if err := s.gateway.validate(ctx); err != nil {
		f.add("site", "%v", err)
	}
	if c, err := s.config(); err == nil && !s.Member() { // a member runs on without its gateway
		f.port("listen", c.Listen)
		for _, address := range s.gateway.addresses() {
			f.port("site", address)
		}
	}
	err := s.refuse(f)
	if err != nil {
		return err
	}
	return s.lacks().err() // the stored mount needs its privileges too
}

// lacks lists the missing privileges.
func (s *Settings) lacks() (f faults) {
	for _, one := range doctor.Container(s.place.Dir, s.mount, s.Held) {
		if one.Level == doctor.Bad {
			f = append(f, one.Text+": "+one.Mend)
		}
	}
	return f
}

// faults are lines for the person who wrote the environment.
type faults []string

func (f *faults) add(setting, format string, args ...any) {
	*f = append(*f, prefix+strings.ToUpper(setting)+": "+fmt.Sprintf(format, args...))
}

func (f faults) err() error {
	if len(f) == 0 {
		return nil
	}
	return honeyant.E("container", honeyant.Invalid, "", errors.New("nothing was stored, because:\n"+strings.Join(f, "\n")))
}

// fill sets the known settings. It returns a fault for each variable that nothing reads.
func fill(environ []string, known map[string]*string) (unknown faults) {
	for _, line := range environ {
		name, value, _ := strings.Cut(line, "=")
		name, ours := strings.CutPrefix(name, prefix)
		if !ours || name == "DOCKER" { // the daemon's own
			continue
		}
		key := strings.ToLower(name)
		if to := known[key]; to != nil {
			*to = strings.TrimSpace(value)
		} else if near := parse.Nearest(key, slices.Sorted(maps.Keys(known))); near != "" {
			unknown.add(key, "there is no such setting; did you mean %s?", prefix+strings.ToUpper(near))
		} else if !notASetting.MatchString(name + "=" + value) {
			unknown.add(key, "there is no such setting; remove it")
		}
	}
	return unknown
}

// notASetting matches empty variables, those of the programs themselves, and those that Kubernetes
// sets for a service whose name begins with "honeyant".
var notASetting = lazyregexp.New(`^\w*=$|^(DIR|IMAGE|VERSION|GATEWAY_(DIR|ADDRESSES)|(\w+_)?(SERVICE_(HOST|PORT)|PORT_\d+_)\w*)=|^(\w+_)?PORT=\w+://`)

func (f *faults) yes(setting, text string) bool {
	if text != "" && text != "yes" && text != "no" {
		f.add(setting, "%q is neither yes nor no", text)
	}
	return text == "yes"
}

// consent returns nil for no text. The image cannot run services.
func (f *faults) consent(text string) *spec.AllowedRoles {
	switch text {
	case "":
		return nil
	case "sites", "none":
		return &spec.AllowedRoles{Sites: text == "sites"}
	}
	f.add("allow", "%q is neither sites nor none; services need the daemon on the host", text)
	return nil
}

// size returns nil for no text.
func (f *faults) size(setting, text string) *config.Size {
	switch text {
	case "":
		return nil
	case "auto":
		return new(config.Size)
	}
	bytes, err := config.ParseSize(text)
	if err != nil {
		f.add(setting, "%s", honeyant.Plain(err))
		return nil
	}
	if bytes == 0 && setting == "capacity" {
		return new(config.NoCapacity)
	}
	return new(config.Size(bytes))
}

// addConfig names the variable behind each fault of the configuration.
func (f *faults) addConfig(err error) {
	var all config.Faults
	if !errors.As(err, &all) || all[0].File != "" {
		*f = append(*f, honeyant.Plain(err))
		return
	}
	for _, one := range all {
		f.add(strings.NewReplacer("stores[0].", "", "mounts[0].path", "mount").Replace(one.Key), "%s", one.Text)
	}
}

func (f *faults) port(setting, address string) {
	l, err := net.Listen("tcp", address)
	if err == nil {
		err = l.Close()
	}
	if err != nil {
		f.add(setting, "%v; choose another port", err)
	}
}
