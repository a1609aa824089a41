package database

// A directory may hold a database of this recipe, one that was made by hand, half of one, or
// something else. Only an empty directory, or one with nothing but the remains of an interrupted
// first start, counts as having no database.

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/honeyant/honeyant/internal/fsutil"
)

const (
	stateFile = "recipe.json"
	dataDir   = "data"
	// unfinished ends the name of what is renamed once it is complete and durable.
	unfinished = ".new"
	// mostRead bounds the files that are read whole.
	mostRead = 1 << 20
)

// state is the content of stateFile. It lies beside the data, so a snapshot restores both.
type state struct {
	Recipe  string `json:"recipe"`
	Arch    string `json:"arch,omitempty"`
	Version string `json:"version"` // of the server, without its patch level
	// Login is a digest of the verifier that the database has. It is empty until the first start.
	Login string `json:"login,omitempty"`
}

// contents is what a directory holds.
type contents struct {
	state
	proof string // the file that shows a database; "": there is none
}

// Holds reports whether a directory has a database. It fails if the recipe must not use it.
func (r *Recipe) Holds(dir string) (bool, error) {
	c, err := r.inspect(dir)
	return c.proof != "", err
}

func (r *Recipe) inspect(dir string) (c contents, _ error) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return c, err
	}
	defer root.Close()
	text, err := read(root, stateFile)
	switch {
	case errors.Is(err, fs.ErrNotExist):
	case err != nil:
		return c, err
	case json.Unmarshal(text, &c.state) != nil:
		return c, fmt.Errorf("%s is damaged", filepath.Join(dir, stateFile))
	case c.Recipe != r.Name:
		return c, fmt.Errorf("%s holds a database of the recipe %q", dir, c.Recipe)
	}
	for _, name := range r.proof {
		_, err := root.Lstat(name)
		if err == nil {
			c.proof = name
			if name == redisSettings && c.Login != "" {
				return c, checkRedisLog(root)
			}
			return c, c.readVersion(root)
		}
		if !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, syscall.ENOTDIR) {
			return c, err
		}
	}
	if c.Login != "" {
		return c, fmt.Errorf("%s has held a database, but %s is missing", dir, r.proof[0])
	}
	return contents{}, r.checkEmpty(root)
}

// readVersion takes the version that PostgreSQL notes itself, which pg_upgrade changes too.
func (c *contents) readVersion(root *os.Root) error {
	if filepath.Base(c.proof) != postgresVersionFile {
		return nil
	}
	text, err := read(root, c.proof)
	if err != nil {
		return err
	}
	major, err := strconv.Atoi(strings.TrimSpace(string(text)))
	if err != nil {
		return fmt.Errorf("%s names no version from 10 on", filepath.Join(root.Name(), c.proof))
	}
	c.Version = strconv.Itoa(major)
	return nil
}

func (r *Recipe) checkEmpty(root *os.Root) error {
	remains := []string{stateFile, dataDir + unfinished, mariaDBSettings, stateFile + unfinished, mariaDBSettings + unfinished, redisSettings + unfinished}
	d, err := root.Open(".")
	if err != nil {
		return err
	}
	defer d.Close()
	names, err := d.Readdirnames(len(remains) + 1)
	if err != nil && err != io.EOF {
		return err
	}
	for _, name := range names {
		if !slices.Contains(remains, name) {
			return fmt.Errorf("%s holds %q, but no %s database that the recipe knows", root.Name(), name, r.Title)
		}
	}
	return nil
}

// read does not wait for a FIFO that somebody has put in a file's place.
func read(root *os.Root, name string) ([]byte, error) {
	f, err := root.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() || info.Size() > mostRead {
		return nil, fmt.Errorf("%s is not a small, regular file", filepath.Join(root.Name(), name))
	}
	return io.ReadAll(f)
}

// replace writes a file atomically and durably.
func replace(path, text string) error {
	if err := os.WriteFile(path+unfinished, []byte(text), 0o600); err != nil {
		return err
	}
	return publish(path)
}

// publish gives a file or a tree its final name, once all of it is durable.
func publish(path string) error {
	if err := fsutil.SyncTree(path + unfinished); err != nil {
		return err
	}
	if err := os.Rename(path+unfinished, path); err != nil {
		return err
	}
	return fsutil.Sync(os.Open(filepath.Dir(path)))
}
