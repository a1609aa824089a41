package doctor

import (
	"os"

	"github.com/honeyant/honeyant/internal/config"
)

// checkEncryption says whether the machine's disks are encrypted, and whether it has their key.
func checkEncryption(dir string, c *config.Config, now daemonNow) Finding {
	f := Finding{Subject: "encryption", Level: Good, Text: "on, with the key in " + c.KeyFile}
	switch lacking := config.AwaitedKey(dir); {
	case !readable(dir):
		f.Level, f.Text, f.Mend = Note, "this user cannot read the settings", "sudo honeyant doctor"
	case lacking != nil && now.err != nil:
		f.Level, f.Text = Bad, lacking.Error()
	case lacking != nil:
		f.Level, f.Text = Note, "on; the daemon runs, but cannot start again until its key is back in the key_file"
	case c.KeyFile == "":
		f.Text, f.Mend = "off: whoever gets this machine's disk can read the files on it", "honeyant help encryption"
	}
	return f
}

// readable reports whether this user may read the settings, if there are any.
func readable(dir string) bool {
	_, err := os.ReadFile(config.Layout(dir).ConfigFile())
	return !os.IsPermission(err)
}
