package database

// Redis needs no first start: its settings are the database. They hold the hash of the password,
// and are complete before the server ever reads them.

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"regexp"
	"strconv"
	"strings"
)

const redisSettings = "redis.conf"

var redis = &Recipe{
	Name: "redis", Title: "Redis", User: "db-redis", UID: 703, Port: 6379, StopSignal: "TERM",
	Client: "redis-cli -h %s -p %s --askpass",
	units:  "redis-server", proof: []string{redisSettings}, portable: true,
	version: regexp.MustCompile(`v=(\d+\.\d+)`), engine: redisEngine{},
}

const redisDefaults = `# Edit this on the machine that runs the server, then: honeyant service handover DIR
# Without these two, Redis acknowledges writes that it has not stored.
appendonly yes
appendfsync always
save ""
# This fits a machine of 512 MB to 1 GB. Beyond it, writes get an error.
maxmemory 128mb
`

var redisLogin = regexp.MustCompile(`(?im)^[ \t]*(requirepass|user[ \t]+default)[ \t].*\n?`)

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

// prepare mends the settings that Honeyant 0.6.0 wrote for such a server.
func (redisEngine) prepare(s *Server) error {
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

var redisObjection = regexp.MustCompile(`(?s)(FATAL CONFIG FILE ERROR|Unresolved Configuration).*`)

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
