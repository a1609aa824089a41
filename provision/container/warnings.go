package container

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/daemon"
	"github.com/honeyant/honeyant/daemon/alerts"
	"github.com/honeyant/honeyant/dist"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/host/howto"
	"github.com/honeyant/honeyant/internal/parse/saved"
)

// A member does not stop for a wrong setting: that would cut its applications off, and take a vote
// from the colony. It warns in `status` instead.

// Findings returns what `status` says about the settings, the gateway and the other containers.
func (s *Settings) Findings() []alerts.Finding {
	all := slices.Clone(s.warnings)
	// A gateway that cannot start fails again after longestPause.
	if failed := s.gatewayFailed.Load(); failed != nil && time.Since(*failed) < 2*longestPause {
		all = append(all, alerts.Finding{Key: "gateway", Level: alerts.Warning, Shown: true,
			Title: "S3 and the drive keep failing on this machine.", Cause: "Another program may have the port of " + prefix + "SITE.",
			Do: "The log says why: " + howto.Log(howto.Here)})
	}
	if stranded := s.stranded.Load(); stranded != nil {
		all = append(all, *stranded...)
	}
	return all
}

// LogWarnings writes what is wrong with the settings to the log.
func (s *Settings) LogWarnings(log *slog.Logger) {
	for _, f := range s.warnings {
		log.Warn(f.Text())
	}
	c, err := s.config()
	if err == nil && c.KeyFile != "" && daemon.KeyBesideData(c) {
		log.Warn("the key is on the disk that it encrypts, so a copy of that disk includes it", "key", c.KeyFile)
	}
}

func (s *Settings) warn(key, title, cause, do string) {
	s.warnings = append(s.warnings, alerts.Finding{Key: "settings/" + key, Level: alerts.Warning, Shown: true, Title: title, Cause: cause, Do: do})
}

// warnOfUnknown is about variables that nothing reads.
func (s *Settings) warnOfUnknown(unknown faults) {
	if len(unknown) > 0 {
		s.warn("unknown", "This machine ignores some of its container's variables.", unknown.sentences(), "See: honeyant help containers")
	}
}

// warnOfToken is about a machine that has founded a colony, and was then told to join another.
func (s *Settings) warnOfToken() {
	if s.join.Token == "" {
		return
	}
	token, err := cluster.ParseToken(saved.Trim(s.join.Token))
	if err != nil {
		s.warn("token", "This machine may be in another colony than you meant.",
			fmt.Sprintf("%sTOKEN: %s.", prefix, honeyant.Plain(err)), "Correct the variable, or remove it.")
		return
	}
	id, err := identity(s.place.Dir, s.place.KeyFile)
	if err == nil && token.Pin != id.Pin() {
		s.warn("token", "This machine is in another colony than its token's, and has other files.",
			fmt.Sprintf("%s was in a colony before %sTOKEN was set.", s.place.Dir, prefix),
			"To stay, remove the variable. To join, copy your files out, and start with an empty volume; see: honeyant help containers#remove")
	}
}

// refuse returns the faults as an error. A member keeps its stored settings instead.
func (s *Settings) refuse(f faults) error {
	if len(f) == 0 || !s.Member() {
		return f.err()
	}
	c, err := config.Load(s.place.Dir)
	if err != nil {
		return f.err()
	}
	s.warn("refused", "This machine runs with its earlier settings, because the container's are wrong.", f.sentences(), "Correct them, and start the container again.")
	s.place, s.capacity, s.memory, s.mount, s.refused = daemon.NodeOptions{Dir: s.place.Dir}, nil, nil, "", true
	if len(c.Mounts) > 0 {
		s.mount = c.Mounts[0].Path
	}
	_, err = os.Stat(filepath.Join(s.place.Dir, gatewayDir, filepath.Base(dist.GatewayConfig)))
	if err != nil {
		s.gateway.sites = nil
	}
	return nil
}

func (f faults) sentences() string {
	var all []string
	for _, line := range f {
		if !strings.HasSuffix(line, "?") {
			line = strings.TrimSuffix(line, ".") + "."
		}
		all = append(all, line)
	}
	return strings.Join(all, " ")
}
