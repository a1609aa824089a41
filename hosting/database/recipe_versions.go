// This file compares server versions, and says how to get another. Its advice says so if a known
// distribution lacks the package.

package database

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/internal/host/packages"
	"github.com/honeyant/honeyant/internal/shell"
)

const needsVersion = "the database needs "

// distributions has the versions in each, by the beginning of its name and by recipe.
var distributions = map[string]map[string]string{
	"Debian GNU/Linux 11": {"postgres": "13", "mariadb": "10.5", "redis": "6.0"},
	"Debian GNU/Linux 12": {"postgres": "15", "mariadb": "10.11", "redis": "7.0"},
	"Debian GNU/Linux 13": {"postgres": "17", "mariadb": "11.8", "redis": "8.0"},
	"Ubuntu 22.04":        {"postgres": "14", "mariadb": "10.6", "redis": "6.0"},
	"Ubuntu 24.04":        {"postgres": "16", "mariadb": "10.11", "redis": "7.0"},
	"Ubuntu 26.04":        {"postgres": "18", "mariadb": "11.8"},
}

// IsNewer compares versions such as 11.8 and 10.11.
func IsNewer(version, than string) bool { return slices.Compare(numbers(version), numbers(than)) > 0 }

func numbers(version string) (all []int) {
	for _, text := range number.FindAllString(version, -1) {
		n, _ := strconv.Atoi(text) // it has only digits
		all = append(all, n)
	}
	return all
}

// IsOtherVersion reports whether a machine lacks nothing but the version of the data.
func IsOtherVersion(p spec.Problem) bool { return strings.HasPrefix(p.Text, needsVersion) }

// HasNewer reports whether the last Check has found only a version that an upgrade could take.
func (s *Server) HasNewer() bool {
	return s.installed != nil && s.contents.Version != "" && IsNewer(s.has, s.contents.Version)
}

// wayTo says how a machine gets to run data of a version. has is what it has, or "".
func (s *Server) wayTo(want, has, distribution string) string {
	var offered string
	for name, versions := range distributions {
		if strings.HasPrefix(distribution, name) {
			offered = versions[s.Name]
		}
	}
	upgrade := "honeyant service upgrade " + shell.Word(s.Dir)
	installable := s.versioned != "" && packages.Here().UsesApt()
	switch {
	case want == "", has == "" && (offered == "" || offered == want):
		return "Run there: " + s.install(want)
	case installable && offered == want:
		return "Run there: " + s.install(want)
	case IsNewer(has, want):
		return "Once enough machines have that version, let the database take it: " + upgrade
	case IsNewer(offered, want):
		return fmt.Sprintf("Its distribution has only %s %s, which the database can take with `%s`. Run there: %s", s.Title, offered, upgrade, s.install(""))
	case offered == "" && installable:
		return "Run there: " + s.install(want)
	case offered == "" || offered == want:
		return "Install that version there, or see: honeyant help distributions"
	}
	replace := fmt.Sprintf("Its distribution has only %s %s. Give it the next one: honeyant help distributions", s.Title, offered)
	if installable {
		return replace + ". Or add PostgreSQL's own source of packages, and run there: " + s.install(want)
	}
	return replace
}
