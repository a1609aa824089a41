// This file keeps a wildcard site from changing other names' certificates. Caddy drops the
// certificate and policy of a name that a wildcard covers, but public authorities sign wildcards
// only with the DNS challenge.

package credentials

import (
	"bytes"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/caddyserver/certmagic"
)

// AuthorityName begins the issuer's name in the certificates that the colony signs itself.
const AuthorityName = "Honeyant colony"

func isWildcard(host string) bool { return strings.Contains(host, "*") }

func listOf(v any) []any {
	list, _ := v.([]any)
	return list
}

// CanCertify reports whether an adapted configuration has, or may get, a certificate for a site
// that is not internal.
func CanCertify(config []byte, name string) bool {
	host := hostOf(name)
	if !isWildcard(host) || !certmagic.SubjectQualifiesForPublicCert(host) {
		return true
	}
	root := object{}
	_ = json.Unmarshal(config, &root) // Caddy says so better
	settings, _ := json.Marshal(within(root, "apps", "tls"))
	for _, key := range []string{`"dns"`, `"external_account"`, `"get_certificate"`, `"load_folders"`} {
		if bytes.Contains(settings, []byte(key)) {
			return true
		}
	}
	internal, _ := splitPolicies(root, []string{host})
	return len(internal) > 0 || isLoaded(root, host)
}

// isLoaded reports whether the configuration names a file with a certificate for host.
func isLoaded(root object, host string) bool {
	return slices.ContainsFunc(listOf(within(root, "apps", "tls", "certificates")["load_files"]), func(v any) bool {
		pair, _ := v.(object)
		file, _ := pair["certificate"].(string)
		text, _ := os.ReadFile(file) // the load fails then
		for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
			if leaf, err := x509.ParseCertificate(block.Bytes); err == nil {
				return slices.ContainsFunc(leaf.DNSNames, func(name string) bool { return certmagic.MatchWildcard(host, name) })
			}
		}
		return false
	})
}

// shieldCovered has Caddy keep a certificate for each name below a wildcard among hosts. Those of
// the machine get a copy of their policy, which exactNamesFirst puts before the wildcard's.
func shieldCovered(root object, hosts []string) {
	var own []string
	for _, name := range managedNames(root) {
		covers := func(host string) bool { return isWildcard(host) && certmagic.MatchWildcard(name, host) }
		if isWildcard(name) || !slices.ContainsFunc(hosts, covers) || isLoaded(root, name) {
			continue
		}
		loaders := within(root, "apps", "tls", "certificates")
		loaders["automate"] = append(listOf(loaders["automate"]), name)
		if !slices.Contains(hosts, name) {
			own = append(own, name)
		}
	}
	splitPolicies(root, own)
}

// managedNames returns the hosts for which Caddy gets certificates by itself.
func managedNames(root object) []string {
	names, app := map[string]bool{}, within(root, "apps", "http")
	plainPort := ":80"
	if port, ok := app["http_port"].(json.Number); ok {
		plainPort = ":" + port.String()
	}
	servers, _ := app["servers"].(object)
	for _, v := range servers {
		server, _ := v.(object)
		auto, _ := server["automatic_https"].(object)
		secure := slices.ContainsFunc(listOf(server["listen"]), func(at any) bool { return !strings.HasSuffix(subjectOf(at), plainPort) })
		if !secure || auto["disable"] == true || auto["disable_certificates"] == true {
			continue
		}
		skipped := slices.Concat(listOf(auto["skip"]), listOf(auto["skip_certificates"]))
		for _, host := range below(below(listOf(server["routes"]), "match"), "host") {
			if !slices.Contains(skipped, host) {
				names[subjectOf(host)] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(names))
}

// below joins the lists that some objects have under a key.
func below(objects []any, key string) (all []any) {
	for _, v := range objects {
		o, _ := v.(object)
		all = append(all, listOf(o[key])...)
	}
	return all
}

// exactNamesFirst orders the policies, since the first that matches counts.
func exactNamesFirst(root object) {
	rank := func(policy any) int {
		subjects := below([]any{policy}, "subjects")
		if len(subjects) == 0 || slices.ContainsFunc(subjects, func(s any) bool { return isWildcard(subjectOf(s)) }) {
			return 1
		}
		return 0
	}
	slices.SortStableFunc(listOf(within(root, "apps", "tls", "automation")["policies"]), func(a, b any) int { return rank(a) - rank(b) })
}

// colonyPolicies is splitPolicies for the colony's hosts, of which the wildcards in private get
// internal certificates.
func colonyPolicies(root object, hosts, private []string) (internal, public []object) {
	if !slices.ContainsFunc(hosts, isWildcard) {
		return splitPolicies(root, hosts)
	}
	shieldCovered(root, hosts)
	internal, public = splitPolicies(root, slices.DeleteFunc(hosts, func(host string) bool { return slices.Contains(private, host) }))
	some, others := splitPolicies(root, private)
	exactNamesFirst(root)
	return slices.Concat(internal, some, others), public
}
