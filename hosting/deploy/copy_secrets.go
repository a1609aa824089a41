// This file takes the original's secrets out of a copy's files. It knows the login of the database
// and the values of variables. Other secrets it can only tell by the name of their file.

package deploy

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/source"
	"github.com/honeyant/honeyant/internal/lazyregexp"
)

const (
	// maxSearched is the size of the largest file that is searched.
	maxSearched = 4 << 20
	// shortestSecret keeps a value such as "password" from being replaced all over the code.
	shortestSecret = 12
)

var (
	secretName  = lazyregexp.New(`(?i)KEY|SECRET|TOKEN|PASS|PWD|CREDENTIAL|DSN|SALT|PRIVATE|WEBHOOK`)
	loginInURL  = lazyregexp.New(`://[^/\s]*:[^/\s]+@`)
	plainWords  = lazyregexp.New(`^[a-z_./-]+$`)
	needsNoMask = lazyregexp.New(`^[\w+/=:.@-]*$`) // in a string of any language
	media       = lazyregexp.New(`(?i)\.(jpe?g|png|gif|webp|avif|heic|ico|mp[34]|mov|webm|pdf|zip|gz|woff2?|ttf|docx|xlsx)$`)

	secretFiles, _ = source.ParsePatterns(".", strings.Fields(`.env .env.* *.env id_rsa id_dsa id_ecdsa id_ed25519 *.key *.pem *.p12 *.pfx *.jks
		!*example* !*sample* !*.dist !*.template`)...)
	settingsFile = lazyregexp.New(`(?i)(config|settings|database|parameters|secrets|^env)[\w.-]*\.(php|py|rb|js|json|ya?ml|toml|ini)$`)
	// writtenPassword has the value in its second or third group.
	writtenPassword = lazyregexp.New(`(?i)(define\(\s*['"]\w*pass(?:word)?['"]\s*,\s*|pass(?:word|wd)?['"]?\]?[ \t]*(?:=>|=|:)[ \t]*)(?:'((?:[^'\\\n]|\\.)+)'|"((?:[^"\\\n]|\\.)+)")`)
)

// isSecret leaves out addresses and other settings, which code and data may contain by right.
func isSecret(name, value string) bool {
	isNamed := secretName.MatchString(name) && !strings.Contains(name, "PUBLIC") && !plainWords.MatchString(value)
	return len(value) >= shortestSecret && (isNamed || loginInURL.MatchString(value))
}

// scrubber rewrites what a copy takes from the original, and notes the files that it has changed.
type scrubber struct {
	dirs         [2]string // of the original and the copy
	keepsSecrets bool
	swaps        map[string]string
	replacer     *strings.Replacer
	passwords    [2]string // of both databases

	rewritten, emptied, leftOut, unchanged spec.Paths
}

func newScrubber(from, to string, keepsSecrets bool) *scrubber {
	return &scrubber{dirs: [2]string{from + "/", to + "/"}, keepsSecrets: keepsSecrets, swaps: map[string]string{}, replacer: strings.NewReplacer(),
		rewritten: spec.Paths{}, emptied: spec.Paths{}, leftOut: spec.Paths{}, unchanged: spec.Paths{}}
}

func (s *scrubber) swapDatabase(from, to *spec.AppDatabase) {
	if from != nil {
		s.passwords = [2]string{from.Password, to.Password}
		s.swaps[from.Name], s.swaps[from.Password] = to.Name, to.Password
		s.compile()
	}
}

// swapSecrets has each secret replaced by the copy's value of its variable, or by nothing.
func (s *scrubber) swapSecrets(theirs, ours map[string]string) {
	given := slices.Collect(maps.Values(ours))
	for name, value := range theirs {
		isOfDatabase := s.passwords[0] != "" && strings.Contains(value, s.passwords[0])
		if s.keepsSecrets || !isSecret(name, value) || isOfDatabase || slices.Contains(given, value) {
			continue
		}
		if _, known := s.swaps[value]; !known {
			s.swaps[value] = ""
		}
		if own := ours[name]; own != "" && needsNoMask.MatchString(own) {
			s.swaps[value] = own
		}
	}
	s.compile()
}

// compile puts the longest first, since one secret may contain another.
func (s *scrubber) compile() {
	var pairs []string
	for _, old := range slices.SortedFunc(maps.Keys(s.swaps), func(a, b string) int { return len(b) - len(a) }) {
		pairs = append(pairs, old, s.swaps[old])
	}
	s.replacer = strings.NewReplacer(pairs...)
}

func (s *scrubber) text(text string) string { return s.replacer.Replace(text) }

func (s *scrubber) words(words []string) (all []string) {
	for _, word := range words {
		all = append(all, s.text(word))
	}
	return all
}

// link returns a target that leads into the copy if it led into the original.
func (s *scrubber) link(target string) string {
	if rest, isInside := strings.CutPrefix(target+"/", s.dirs[0]); isInside {
		return path.Clean(s.dirs[1] + rest)
	}
	return target
}

// leavesOut is for a file that git does not have.
func (s *scrubber) leavesOut(name string) bool {
	if s.keepsSecrets || spec.IsPackagePath(name) || !secretFiles.Match(name, false) {
		return false
	}
	s.leftOut[name] = true
	return true
}

func isSearched(name string, size int64) bool { return size <= maxSearched && !media.MatchString(name) }

// file returns what the copy gets of a file's content. inGit says that it is as git has it.
func (s *scrubber) file(name string, content []byte, inGit bool) []byte {
	if bytes.IndexByte(content, 0) >= 0 {
		return s.binary(name, content)
	}
	clean := content
	if s.holdsSecret(content) { // such a file is a cache of settings, which also has paths
		clean = []byte(strings.ReplaceAll(s.text(string(content)), s.dirs[0], s.dirs[1]))
		s.rewritten[name] = true
	}
	base := path.Base(name)
	if base == "wp-config.php" || !inGit && settingsFile.MatchString(base) && !spec.IsPackagePath(name) {
		clean = []byte(writtenPassword.ReplaceAllStringFunc(string(clean), func(line string) string { return s.password(name, line) }))
	}
	return clean
}

func (s *scrubber) holdsSecret(content []byte) bool {
	for old := range s.swaps {
		if bytes.Contains(content, []byte(old)) {
			return true
		}
	}
	return false
}

// binary changes no length, so it replaces only the database's password.
func (s *scrubber) binary(name string, content []byte) []byte {
	old, own := []byte(s.passwords[0]), []byte(s.passwords[1])
	if len(old) > 0 && len(old) == len(own) && bytes.Contains(content, old) {
		content, s.rewritten[name] = bytes.ReplaceAll(content, old, own), true
	}
	if s.holdsSecret(content) {
		s.unchanged[name] = true
	}
	return content
}

// password empties one that is not the copy's own, since it may open a database of the original.
func (s *scrubber) password(name, line string) string {
	parts := writtenPassword.FindStringSubmatch(line)
	value := cmp.Or(parts[2], parts[3])
	isReference := strings.Contains(value, "${") || strings.HasPrefix(value, "<%") || strings.HasPrefix(value, "%env(")
	switch {
	case isReference, slices.Contains(slices.Collect(maps.Values(s.swaps)), value):
		return line
	case s.keepsSecrets:
		s.unchanged[name] = true
		return line
	}
	s.emptied[name] = true
	quote := line[len(line)-1:]
	return parts[1] + quote + quote
}

// report names the files that differ from the original's, and those that still hold its secrets.
func (s *scrubber) report(order CopyOrder) (lines []string) {
	add := func(files spec.Paths, text string) {
		if len(files) > 0 {
			lines = append(lines, fmt.Sprintf(text, order.From, someOf(printable(files.Sorted()))))
		}
	}
	add(s.rewritten, "The secrets of %s are replaced by the copy's own, or removed, in %s.")
	add(s.emptied, "The passwords of %s are removed from %s. --with-secrets keeps them.")
	add(s.leftOut, "Left out, as secrets of %s: %s. --with-secrets copies such files.")
	add(s.unchanged, "The copy still has secrets of %s in %s, and can reach whatever they open.")
	return lines
}
