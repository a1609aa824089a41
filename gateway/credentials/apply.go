// One configuration has the machine's sites and the colony's, and a Caddyfile can name only one
// storage for all. So the adapted JSON is edited: each name of the colony gets a copy of the policy
// that it would have had, with the colony's storage or authority. Other names keep theirs.

package credentials

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"log/slog"
	"maps"
	"slices"
	"strings"

	"github.com/caddyserver/caddy/v2"
	"github.com/caddyserver/caddy/v2/caddyconfig/httpcaddyfile"
	"github.com/caddyserver/certmagic"
	"golang.org/x/net/idna"

	"github.com/honeyant/honeyant/api/fileapi"
	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/gateway"
	"github.com/honeyant/honeyant/gateway/caddyfs"
)

const (
	sftpName = "sftp"
	// authorityID is the colony's among Caddy's authorities. The machine's own is "local".
	authorityID = "colony"
)

type object = map[string]any

// Apply gives the named sites of an adapted configuration the colony's certificates and keys.
// "sftp" is among the names if that server is the colony's. mount is where this machine has the
// volume. private are the wildcards among them that the colony signs itself.
func (c *Colony) Apply(ctx context.Context, config []byte, mount string, names []string, private ...string) ([]byte, error) {
	if len(names) == 0 {
		return config, nil
	}
	c.applying.Lock()
	defer c.applying.Unlock()
	c.users.use(ctx, mount)
	access.RegisterColony(c.users.path, c.registry, mount)
	file, _ := json.Marshal(c.users.path) // a string cannot fail
	if bytes.Contains(config, file) {
		if err := c.users.require(ctx); err != nil {
			return nil, err
		}
	}
	root := object{}
	d := json.NewDecoder(bytes.NewReader(config))
	d.UseNumber() // times are nanoseconds
	if err := d.Decode(&root); err != nil {
		return nil, err
	}
	own, done := ownStorage(root)
	defer done()
	if slices.Contains(names, sftpName) {
		if err := c.hostKeys(ctx, own); err != nil {
			return nil, err
		}
		within(root, "apps", gateway.SFTPApp)["host_keys"] = c.dir
	}
	internal, public := colonyPolicies(root, hostsOf(names), hostsOf(private))
	for _, p := range public {
		p["storage"] = object{"module": moduleName, "copy": c.dir}
		persist(p, c.dir)
	}
	if len(internal) == 0 {
		return json.Marshal(root)
	}
	a, err := c.authority(ctx, own)
	if err != nil {
		return nil, err
	}
	issued := object{"module": "file_system", "root": a.issued}
	within(root, "apps", "pki", "certificate_authorities")[authorityID] = object{
		"name": AuthorityName, "install_trust": false, "storage": issued, "root": object{"certificate": a.certificate, "private_key": a.key}}
	for _, p := range internal {
		p["storage"], p["issuers"] = issued, []any{object{"module": "internal", "ca": authorityID}}
	}
	return json.Marshal(root)
}

// within returns the object at a path, which it makes if need be.
func within(o object, path ...string) object {
	for _, key := range path {
		inner, ok := o[key].(object)
		if !ok {
			inner = object{}
			o[key] = inner
		}
		o = inner
	}
	return o
}

// hostOf returns the host of a site as certificates spell it, or "" if it needs none.
func hostOf(name string) string {
	at, err := httpcaddyfile.ParseAddress(name)
	if at = at.Normalize(); err != nil || name == sftpName || at.Scheme == "http" || at.Port == "80" {
		return ""
	}
	ascii, err := idna.ToASCII(at.Host)
	if err != nil {
		return at.Host
	}
	return ascii
}

// hostsOf puts wildcards last, since the first policy that matches counts.
func hostsOf(names []string) (hosts []string) {
	for _, name := range names {
		if host := hostOf(name); host != "" && !slices.Contains(hosts, host) {
			hosts = append(hosts, host)
		}
	}
	slices.SortFunc(hosts, func(a, b string) int {
		return cmp.Or(strings.Count(a, "*")-strings.Count(b, "*"), strings.Compare(a, b))
	})
	return hosts
}

// splitPolicies gives the hosts policies of their own, and returns those by their kind of issuer.
func splitPolicies(root object, hosts []string) (internal, public []object) {
	if len(hosts) == 0 {
		return nil, nil
	}
	automation := within(root, "apps", "tls", "automation")
	policies, _ := automation["policies"].([]any)
	addresses := addressesIn(within(root, "apps", "http"))
	if len(policies) == 0 && len(addresses) > 0 { // Caddy signs these itself only if there is no policy
		policies = []any{object{"subjects": addresses, "issuers": []any{object{"module": "internal"}}}}
	}
	var result []any
	for i, v := range append(policies, object{}) { // the last stands for Caddy's defaults
		policy, _ := v.(object)
		subjects, _ := policy["subjects"].([]any)
		var taken []string
		parts := map[bool][]any{}
		for _, host := range hosts {
			if len(subjects) == 0 || slices.ContainsFunc(subjects, func(s any) bool { return certmagic.MatchWildcard(host, subjectOf(s)) }) {
				taken = append(taken, host)
				kind := isInternal(policy, host)
				parts[kind] = append(parts[kind], host)
			}
		}
		hosts = slices.DeleteFunc(hosts, func(host string) bool { return slices.Contains(taken, host) })
		if parts[true] != nil {
			internal = append(internal, copyFor(policy, parts[true]))
			result = append(result, internal[len(internal)-1])
		}
		if parts[false] != nil {
			public = append(public, copyFor(policy, parts[false]))
			result = append(result, public[len(public)-1])
		}
		rest := slices.DeleteFunc(slices.Clone(subjects), func(s any) bool { return slices.Contains(taken, subjectOf(s)) })
		if len(rest) > 0 {
			policy["subjects"] = rest
		}
		if i < len(policies) && (len(rest) > 0 || len(subjects) == 0) {
			result = append(result, v)
		}
	}
	automation["policies"] = result
	return internal, public
}

func subjectOf(v any) string {
	text, _ := v.(string)
	ascii, err := idna.ToASCII(strings.ToLower(text))
	if err != nil {
		return text
	}
	return ascii
}

func copyFor(policy object, hosts []any) object {
	p := object{}
	maps.Copy(p, policy)
	p["subjects"] = hosts
	delete(p, "on_demand") // these names are known
	return p
}

// isInternal reports whether Caddy would sign the host's certificate itself.
func isInternal(policy object, host string) bool {
	issuers, _ := policy["issuers"].([]any)
	if len(issuers) == 0 || policy["subjects"] == nil && !certmagic.SubjectQualifiesForPublicCert(host) {
		return !certmagic.SubjectQualifiesForPublicCert(host)
	}
	first, _ := issuers[0].(object)
	return first["module"] == "internal"
}

// addressesIn returns the IP addresses among the hosts of routes.
func addressesIn(v any) (found []any) {
	var inner []any
	switch v := v.(type) {
	case []any:
		inner = v
	case object:
		inner = slices.Collect(maps.Values(v))
		hosts, _ := v["host"].([]any)
		found = slices.DeleteFunc(slices.Clone(hosts), func(host any) bool { return !certmagic.SubjectIsIP(subjectOf(host)) })
	}
	for _, v := range inner {
		found = append(found, addressesIn(v)...)
	}
	slices.SortFunc(found, func(a, b any) int { return strings.Compare(subjectOf(a), subjectOf(b)) })
	return slices.Compact(found)
}

// ownStorage opens the storage of the machine's own sites, for reading.
func ownStorage(root object) (own certmagic.Storage, done func()) {
	configured, _ := root["storage"].(object)
	text := func(key string) string {
		value, _ := configured[key].(string)
		return value
	}
	if text("module") != "honeyant" {
		return &certmagic.FileStorage{Path: cmp.Or(text("root"), caddy.DefaultStorage.Path)}, func() {}
	}
	client := fileapi.New(cmp.Or(text("socket"), gateway.DefaultSocket), callDeadline)
	s := caddyfs.NewStorage(client, cmp.Or(text("path"), gateway.DefaultStorage), slog.New(slog.DiscardHandler))
	return s, func() { _ = s.Close() } // it has written nothing
}
