// The colony remembers the flags, so the sender cannot know what an application wants of a
// directory. It tells all that could matter, unasked.

package source

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/honeyant/honeyant/api/manifest"
	"github.com/honeyant/honeyant/internal/parse/dotenv"
	"github.com/honeyant/honeyant/internal/parse/saved"
)

// ErrOldReceiver means that the member runs a release before 0.8.0.
var ErrOldReceiver = errors.New("the colony's honeyant is too old, and its deploys can delete a database or uploads; run `honeyant upgrade USER@HOST...` with all its machines")

// Checkout is what the sender has seen in the directory, beside the manifest.
type Checkout struct {
	Git        Git        `json:"git,omitzero"`
	Excluded   Patterns   `json:"excluded,omitempty"` // by its IgnoreFile
	Unreadable Unreadable `json:"unreadable,omitempty"`

	// DotEnv is the .env at its top, if HasDotEnv.
	DotEnv    []byte `json:"dot_env,omitempty"`
	HasDotEnv bool   `json:"has_dot_env,omitempty"`
	// DotEnvError says why that file cannot be read.
	DotEnvError string `json:"dot_env_error,omitempty"`

	Procfile []byte `json:"procfile,omitempty"`
	// Start is the start script of its PackageFile, if that starts a program.
	Start string `json:"start,omitempty"`

	Dockerfile   []byte `json:"dockerfile,omitempty"`
	DockerIgnore []byte `json:"docker_ignore,omitempty"`
}

func (c *Checkout) readIgnoreFile(dir string) error {
	text, err := os.ReadFile(filepath.Join(dir, manifest.IgnoreFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		text, err = saved.Decode(text)
	}
	if err == nil {
		c.Excluded, err = ParsePatterns(".", ignoreLines(string(text))...)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", manifest.IgnoreFile, err)
	}
	return nil
}

func (c *Checkout) readDotEnv(dir string) {
	name := filepath.Join(dir, EnvFile)
	if info, err := os.Stat(name); err != nil || !info.Mode().IsRegular() { // such as a virtualenv
		return
	}
	c.HasDotEnv = true
	f, err := os.Open(name)
	if err == nil {
		defer f.Close()
		c.DotEnv, err = io.ReadAll(io.LimitReader(f, dotenv.MaxBytes+1))
	}
	if len(c.DotEnv) > dotenv.MaxBytes {
		err = fmt.Errorf("%s is larger than %d KiB; put large values into files", name, dotenv.MaxBytes>>10)
	}
	if err != nil {
		c.DotEnv, c.DotEnvError = nil, err.Error()
	}
}

// DotEnvVariables reads the .env as --env-file does.
func (c *Checkout) DotEnvVariables() (map[string]string, error) {
	if c.DotEnvError != "" {
		return nil, errors.New(c.DotEnvError)
	}
	env, err := dotenv.Read(bytes.NewReader(c.DotEnv))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", EnvFile, err)
	}
	return env, nil
}
