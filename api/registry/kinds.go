// This file lists the kinds of keys in the registry, and says which hold secrets that a stolen
// machine would know. A key of an unknown kind counts as a secret. A test compares the list with
// the pages on the format and on break-ins.

package registry

import "strings"

// Kind is what the keys with one prefix hold.
type Kind struct {
	Prefix  string
	Secret  string // "" if they hold none
	Remedy  string
	Command string // lists them
}

const noReplacement = "Only a new colony replaces them. Then "

var kinds = []Kind{
	{Users, "the users' S3 keys, and the hashes of their passwords", "Give each user a new password and new S3 keys.", "honeyant user ls"},
	{Links, "the links to files and folders", "Remove them, and make new ones.", "honeyant share ls"},
	{"passwords/", "the passwords of the databases", "Add each service again with a new --password, and tell its applications.", "honeyant service ls"},
	{Services, "the secrets in the services' commands", "Change them where they are valid.", "honeyant service ls"},
	{Apps, "the passwords of the applications' own databases", "Change them in the databases, and tell each application.", "honeyant app ls"},
	{Releases, "the secrets in the applications' environments", "Change them where they are valid, and set the new ones with `honeyant app env`.", "honeyant app ls"},
	{DotEnvs, "the deployed .env files", "Change their secrets where they are valid, and deploy the new files.", "honeyant app ls"},
	{Jobs, "the secrets in the commands of scheduled jobs", "Change them where they are valid.", "honeyant app job ls"},
	{DNS + "provider", "the DNS token or key", "Revoke it at the provider, and enter a new one.", "honeyant site dns"},
	{TLS + "certificates/", "the private keys of the sites' certificates", "Each is valid until it expires, or you revoke it at its authority.", "honeyant site ls"},
	{TLS + "acme/", "the keys of the accounts at certificate authorities", noReplacement + "deactivate the old accounts.", ""},
	{TLS + "pki/", "the keys of the authority for internal sites", noReplacement + "remove its root from all devices.", ""},
	{TLS + "sftp/", "the host keys of SFTP", noReplacement + "let users forget the old ones.", ""},
	{"procedures/", "the commands of applications whose data are being restored", "Revoke their secrets too.", ""},
	{"plans/", "the earlier commands and DNS keys of changes on trial", "Revoke their secrets too.", ""},

	{Prefix: TLS + "last_clean.json"},
	{Prefix: DNS + "made/"},
	{Prefix: Sites},
	{Prefix: Machines},
	{Prefix: Starts},
	{Prefix: Migrations},
	{Prefix: Conversion},
	{Prefix: Locks},
	{Prefix: "changes/"},
	{Prefix: "data/"},
	{Prefix: "ids/"},
}

// KindOf returns the kind of a key.
func KindOf(key string) Kind {
	for _, k := range kinds {
		if strings.HasPrefix(key, k.Prefix) {
			return k
		}
	}
	top, _, _ := strings.Cut(key, "/")
	return Kind{Secret: "what else the colony's registry has under " + top, Remedy: "Treat it as known to others."}
}

// Kinds returns all that are known.
func Kinds() []Kind { return kinds }
