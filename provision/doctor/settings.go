package doctor

import (
	"errors"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/config"
)

// checkSettingsFile names what keeps honeyant.toml from loading. A daemon that still runs has read
// an earlier version, and fails at its next start.
func checkSettingsFile(unread error) (found []Finding) {
	const mend = "correct the file: the daemon does not start with it"
	var faults config.Faults
	switch {
	case unread == nil:
	case errors.Is(unread, honeyant.Permission):
		found = append(found, Finding{Subject: "settings", Level: Note, Text: "this user cannot read " + config.FileName, Mend: "sudo honeyant doctor"})
	case errors.As(unread, &faults):
		for _, fault := range faults {
			found = append(found, Finding{Subject: "settings", Level: Bad, Text: fault.String(), Mend: mend})
		}
	default:
		found = append(found, Finding{Subject: "settings", Level: Bad, Text: honeyant.Plain(unread), Mend: mend})
	}
	return found
}

// checkSettings names the keys and sizes in honeyant.toml that are probably slips.
func checkSettings(cfg *config.Config) (found []Finding) {
	for _, key := range cfg.Unknown {
		found = append(found, Finding{Subject: "settings", Level: Note, Text: key.String(), Mend: "correct or remove the key, and restart the daemon"})
	}
	for _, doubt := range cfg.Doubts {
		found = append(found, Finding{Subject: "settings", Level: Note, Text: doubt.String(), Mend: "correct the size, and restart the daemon"})
	}
	return found
}
