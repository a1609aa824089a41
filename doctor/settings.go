package doctor

import "github.com/honeyant/honeyant/config"

// checkSettings names the sizes in honeyant.toml that are probably slips.
func checkSettings(cfg *config.Config) (found []Finding) {
	for _, doubt := range cfg.Doubts {
		found = append(found, Finding{Subject: "settings", Level: Note, Text: doubt.String(), Mend: "correct the size, and restart the daemon"})
	}
	return found
}
