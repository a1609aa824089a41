// A Recipe sets up and starts the database servers of `honeyant service add --recipe`.
//
// Any machine may lose power at any step, and the next owner of the directory repeats them all. So
// each step is idempotent, and none ever initialises over existing data. The steps run as the
// database's user, because clients of the colony can change the files that they read.

package database

import (
	"context"
	"fmt"
	"io"
	"net"
	"strings"
	"time"

	"github.com/honeyant/honeyant/internal/host/packages"
	"github.com/honeyant/honeyant/internal/lazyregexp"
)

// answerDeadline bounds Answers.
const answerDeadline = 2 * time.Second

// Recipe is one kind of database.
type Recipe struct {
	Name, Title string
	// User gets the ID UID. The packages' own users have different IDs on different machines.
	User       string
	UID        uint32
	Port       int
	StopSignal string
	// Login is the user and the database for applications, or "" if the server has neither.
	Login string
	// Client is a command that connects to a host and a port.
	Client string

	units     string   // Debian's
	versioned string   // begins the name of Debian's package for one version, if there are such
	profiles  []string // the names that AppArmor's profile for the server may have
	proof     []string // files, one of which shows that the directory has a database
	portable  bool     // its files do not depend on the processor
	version   *lazyregexp.Regexp
	engine
}

// engine is what differs between the servers.
type engine interface {
	// verifier returns the hash that the server keeps of a password.
	verifier(password, salt string) string
	// programs returns the server and then its tools, or nil if one is missing. It prefers the
	// version of the data.
	programs(version string) []string
	// create makes a database in a directory, which is then renamed.
	create(ctx context.Context, s *Server, staging string) error
	// prepare runs before each start.
	prepare(s *Server) error
	// admit gives the applications' user its database and password.
	admit(ctx context.Context, s *Server) error
	arguments(s *Server) []string
	// objection returns what the server says against its settings, or "". It may write to scratch,
	// and must not disturb a server that runs.
	objection(s *Server, scratch string, run runTool) string
	// greets reports whether the server is ready for a login.
	greets(c io.ReadWriter) bool
}

var all = []*Recipe{mariaDB, postgreSQL, redis}

// RecipeNames lists the recipes.
func RecipeNames() (names []string) {
	for _, r := range all {
		names = append(names, r.Name)
	}
	return names
}

// RecipeNamed returns a recipe by its name or its title.
func RecipeNamed(name string) (*Recipe, error) {
	for _, r := range all {
		if strings.EqualFold(name, r.Name) || strings.EqualFold(name, r.Title) {
			return r, nil
		}
	}
	return nil, fmt.Errorf("there is no recipe %q; choose one of %s", name, strings.Join(RecipeNames(), ", "))
}

// Verifier returns the hash of a password. Only that reaches the server and its files.
func (r *Recipe) Verifier(password, salt string) string { return r.verifier(password, salt) }

// CheckPassword refuses what clients would encode in different ways.
func CheckPassword(password string) error {
	const least, most = 8, 128
	odd := strings.ContainsFunc(password, func(c rune) bool { return c < ' ' || c > '~' })
	if odd || len(password) < least || len(password) > most {
		return fmt.Errorf("a password has %d to %d characters, all of them printable ASCII", least, most)
	}
	return nil
}

// Answers reports whether the server at an address has finished its recovery.
func (r *Recipe) Answers(address string) bool {
	c, err := net.DialTimeout("tcp", address, answerDeadline)
	if err != nil {
		return false
	}
	defer c.Close()
	return c.SetDeadline(time.Now().Add(answerDeadline)) == nil && r.greets(c)
}

// PackageUnits returns the units by which Debian's package starts a server of its own.
func (r *Recipe) PackageUnits() []string { return strings.Fields(r.units) }

// StopPackage returns the command that ends the server of Debian's package, and keeps it off.
func (r *Recipe) StopPackage() string {
	return fmt.Sprintf("systemctl stop '%s*'; systemctl mask %s", strings.Fields(r.units)[0], r.units)
}

// install returns the command that installs the server. Debian's package would start a server of
// its own, on the same port.
func (r *Recipe) install(version string) string {
	here, thing := packages.Here(), r.Name
	if !here.UsesApt() {
		return here.Install(thing)
	}
	if version != "" && r.versioned != "" {
		thing = r.versioned + version
	}
	return "systemctl mask " + r.units + "; " + here.Install(thing)
}

// firstByte returns 0 if none comes.
func firstByte(c io.Reader, skip int) byte {
	b := make([]byte, skip+1)
	if _, err := io.ReadFull(c, b); err != nil {
		return 0
	}
	return b[skip]
}
