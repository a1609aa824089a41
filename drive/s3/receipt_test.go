package s3

import (
	"os"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/drive/access"
)

// setRules stores rules as setfattr on a mount does, or a gateway of version 0.4.0.
func (s *site) setRules(text []byte) {
	must(0, unix.Setxattr(s.path("."), string(lifecycleSetting), text, 0))
}

func (s *site) storedRules() []byte {
	dir := must(os.Open(s.path(".")))
	defer dir.Close()
	return must(attribute(dir, "", string(lifecycleSetting)))
}

// withTeam makes a bucket with a file in each of several directories, and returns a function that
// sweeps it and names the files that stay.
func (s *site) withTeam(mode os.FileMode) (left func() string) {
	s.putOld("top", "private/a", "readable/a", "sticky/a", "team/a")
	modes := map[string]os.FileMode{".": mode, "private": 0o700, "readable": 0o755, "sticky": 0o775 | os.ModeSticky, "team": 0o775}
	for dir, mode := range modes {
		must(0, os.Chmod(s.path(dir), mode))
	}
	return func() string {
		s.sweepAt(third, nil)
		keys := strings.Fields(s.list("", "", "", 10))
		return strings.Join(slices.DeleteFunc(keys, func(key string) bool { return strings.HasSuffix(key, "/") }), " ")
	}
}

const teamRules = `[{"id":"r","s":"Enabled","e":{"d":3}}]`

func TestRulesFromAMountExpireOnlyWhatTheirAuthorCouldDelete(t *testing.T) {
	for mode, want := range map[os.FileMode]string{
		0o775:                 "private/a readable/a sticky/a",
		0o775 | os.ModeSticky: "private/a readable/a sticky/a team/a top",
		0o755:                 "private/a",
	} {
		s := serve(t)
		left := s.withTeam(mode)
		s.setRules([]byte(teamRules))
		s.same(left(), want)
	}
}

func TestRulesFromAMountRespectAnACL(t *testing.T) {
	s := serve(t)
	left := s.withTeam(0o775)
	must(0, os.Chmod(s.path("team"), 0o777))
	must(0, unix.Setxattr(s.path("."), "system.posix_acl_access", posixACL(7), 0))
	s.setRules([]byte(teamRules))
	s.same(left(), "private/a readable/a sticky/a team/a")
}

func TestOnlyTheRulesThatWerePutHaveTheGatewaysRights(t *testing.T) {
	const kept = "private/a readable/a sticky/a"
	for name, c := range map[string]struct {
		then func(s *site)
		want string
	}{
		"as put":      {func(*site) {}, ""},
		"other rules": {func(s *site) { s.setRules([]byte(teamRules)) }, kept},
		"withdrawn": {func(s *site) {
			text := s.storedRules()
			s.signed("DELETE /pot?lifecycle", "")
			s.setRules(text)
		}, kept},
		"receipt that others can write": {func(s *site) { must(0, os.Chmod(s.path(planName), 0o660)) }, kept},
		"receipt of another bucket": {func(s *site) {
			other := serve(t)
			other.putRules(expiring("", 3))
			must(0, os.RemoveAll(s.path(access.Uploads)))
			must(0, os.Rename(other.path(access.Uploads), s.path(access.Uploads)))
		}, kept},
	} {
		s := serve(t)
		left := s.withTeam(0o775)
		s.putRules(expiring("", 3))
		c.then(s)
		s.same(name+": "+left(), name+": "+c.want)
	}
}

func trustTheOtherGateway(t *testing.T, p pair) {
	left := p.b.withTeam(0o775)
	p.a.putRules(expiring("", 3))
	p.b.same(left(), "")
}
