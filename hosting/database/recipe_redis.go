package database

// Redis needs no first start: its settings and an empty log are the database. The settings hold
// the hash of the password, and are complete before the server ever reads them.

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/honeyant/honeyant/internal/lazyregexp"
)

const (
	redisSettings = "redis.conf"
	redisLog      = "appendonly.aof"
)

var redis = &Recipe{
	Name: "redis", Title: "Redis", User: "db-redis", UID: 703, Port: 6379, StopSignal: "TERM",
	Client: "redis-cli -h %s -p %s --askpass",
	units:  "redis-server", proof: []string{redisSettings}, portable: true,
	version: lazyregexp.New(`v=(\d+\.\d+)`), engine: redisEngine{},
}

const redisDefaults = `# Edit this on the machine that runs the server, then: honeyant service handover DIR
# Without these two, Redis acknowledges writes that it has not stored.
appendonly yes
appendfsync always
save ""
# This fits a machine of 512 MB to 1 GB. Beyond it, writes get an error.
maxmemory 128mb
`

var redisLogin = lazyregexp.New(`(?im)^[ \t]*(requirepass|user[ \t]+default)[ \t].*\n?`)

type redisEngine struct{}

func (redisEngine) verifier(password, _ string) string {
	return fmt.Sprintf("#%x", sha256.Sum256([]byte(password)))
}

func (redisEngine) programs(string) []string { return find("redis-server") }

func (e redisEngine) create(_ context.Context, s *Server, _ string) error {
	return e.write(s, redisDefaults)
}

// Redis 6.0 lets every user have all channels, and refuses the word for that.
const redisWithoutChannels, redisChannels = "6.0", " &*"

func (e redisEngine) prepare(s *Server) error {
	if err := e.beginLog(s); err != nil {
		return err
	}
	return e.dropChannels(s)
}

// beginLog precedes the note of the first start, so a log that is missing later has been deleted.
// From version 7 on, the server moves the file into a directory.
func (redisEngine) beginLog(s *Server) error {
	root, err := os.OpenRoot(s.Dir)
	if err != nil {
		return err
	}
	defer root.Close()
	lacks, err := lacksRedisLog(root)
	if err != nil || !lacks {
		return err
	}
	return replace(s.path(redisLog), "")
}

var redisLogging = lazyregexp.New(`(?im)^[ \t]*(appendonly|include)[ \t]+(\S+)`)

// lacksRedisLog reports whether the settings ask for a log, and the directory has nothing else.
func lacksRedisLog(root *os.Root) (bool, error) {
	settings, err := read(root, redisSettings)
	if err != nil {
		return false, err
	}
	lines := redisLogging.FindAllStringSubmatch(string(settings), -1)
	if len(lines) == 0 || !strings.EqualFold(lines[len(lines)-1][2], "yes") { // the last one counts
		return false, nil
	}
	entries, err := fs.ReadDir(root.FS(), ".")
	mayHaveData := func(e fs.DirEntry) bool {
		return e.Name() != redisSettings && e.Name() != stateFile && !strings.HasSuffix(e.Name(), unfinished)
	}
	return err == nil && !slices.ContainsFunc(entries, mayHaveData), err
}

// checkRedisLog takes the directory of a server that has started before.
func checkRedisLog(root *os.Root) error {
	lacks, err := lacksRedisLog(root)
	if lacks {
		return fmt.Errorf("%s has held a database, but only its settings are left", root.Name())
	}
	return err
}

// dropChannels mends the settings that Honeyant 0.6.0 wrote for such a server.
func (redisEngine) dropChannels(s *Server) error {
	if s.has != redisWithoutChannels {
		return nil
	}
	text, err := os.ReadFile(s.path(redisSettings))
	if err != nil || !strings.Contains(string(text), redisChannels) {
		return err
	}
	return replace(s.path(redisSettings), strings.Replace(string(text), redisChannels, "", 1))
}

func (e redisEngine) admit(_ context.Context, s *Server) error {
	text, err := os.ReadFile(s.path(redisSettings))
	if err != nil {
		return err
	}
	return e.write(s, redisLogin.ReplaceAllString(string(text), ""))
}

func (redisEngine) write(s *Server, settings string) error {
	rights := " ~*"
	if s.has != redisWithoutChannels {
		rights += redisChannels
	}
	return replace(s.path(redisSettings), "user default on "+s.Verifier+rights+" +@all\n"+settings)
}

func (redisEngine) arguments(s *Server) []string {
	return []string{s.path(redisSettings), "--dir", s.Dir, "--bind", "127.0.0.1", "--port", strconv.Itoa(s.Port), "--daemonize", "no"}
}

var redisObjection = lazyregexp.New(`(?s)(FATAL CONFIG FILE ERROR|Unresolved Configuration).*`)

// objection gives the server nowhere to listen, so it ends once it has read its settings.
func (redisEngine) objection(s *Server, scratch string, run runTool) string {
	out, _ := run(s.installed[0], s.path(redisSettings), "--dir", scratch, "--port", "0", "--unixsocket", "",
		"--pidfile", "", "--logfile", "", "--daemonize", "no")
	return redisObjection.FindString(out)
}

// greets expects a refusal, as it sends no password.
func (redisEngine) greets(c io.ReadWriter) bool {
	_, err := io.WriteString(c, "PING\r\n")
	return err == nil && firstByte(c, 0) == '-'
}
