package sim_test

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cluster"
	"github.com/honeyant/honeyant/daemon/handlers"
	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/internal/diskkey"
	"github.com/honeyant/honeyant/test/sim"
)

func succeed(c *sim.Cluster, err error) {
	c.TB.Helper()
	if err != nil {
		c.TB.Fatal(err)
	}
}

func wantContent(c *sim.Cluster, id honeyant.NodeID, path string, want []byte) {
	c.TB.Helper()
	if got, err := (sim.Files{Host: c.Host(id)}).Get(c.TB.Context(), path); err != nil || !bytes.Equal(got, want) {
		c.TB.Fatalf("%s on %v: %d bytes, want %d: %v", path, id, len(got), len(want), err)
	}
}

func newKeyFile(t *testing.T) string {
	_, text := diskkey.Generate()
	path := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func setKeyFile(c *sim.Cluster, id honeyant.NodeID, path string) {
	cfg, err := config.Load(c.Host(id).Dir())
	succeed(c, err)
	cfg.KeyFile = path
	succeed(c, config.Write(cfg.Dir, cfg))
}

// diskImage returns the content of all files of a stopped machine.
func diskImage(c *sim.Cluster, h *sim.Host) []byte {
	var image bytes.Buffer
	add := func(f interface {
		io.ReaderAt
		io.Closer
	}, err error) {
		succeed(c, err)
		_, err = image.ReadFrom(io.NewSectionReader(f, 0, 1<<40))
		succeed(c, errors.Join(err, f.Close()))
	}
	var walk func(fs vfs.FS, path string)
	walk = func(fs vfs.FS, path string) {
		names, err := fs.List(path)
		if err != nil {
			add(fs.Open(path))
		}
		for _, name := range names {
			walk(fs, filepath.Join(path, name))
		}
	}
	walk(h.Disk.Files(), h.Dir())
	walk(vfs.Default, h.Dir())
	names, err := h.Disk.Chunks().List()
	succeed(c, err)
	for _, name := range names {
		add(h.Disk.Chunks().Open(name))
	}
	return image.Bytes()
}

// Two machines encrypt and one does not, which shows that the search would find the secrets.
func TestEncryptedDisks(t *testing.T) {
	key, other := newKeyFile(t), newKeyFile(t)
	sim.Run(t, sim.Options{Tune: func(c *config.Config) {
		if c.Compress = false; c.Name != "n3" {
			c.KeyFile = key
		}
	}}, func(c *sim.Cluster) {
		succeed(c, c.Host(3).Command("policy.set", handlers.PolicyRequest{Path: "/", InVolume: true, Policy: honeyant.Policy{Copies: 3}}, nil))
		files := map[string][]byte{"/secret-name": []byte("small secret"), "/large": bytes.Repeat([]byte("large secret"), 50_000)}
		for path, data := range files {
			succeed(c, sim.Files{Host: c.Host(3)}.Put(c.TB.Context(), path, data))
			wantContent(c, 1, path, data)
			wantContent(c, 2, path, data)
		}
		sim.Sleep(time.Second)
		c.PowerOff(1, 2, 3)
		for _, h := range c.Hosts() {
			image := diskImage(c, h)
			for _, secret := range []string{"secret-name", "small secret", "large secret", "PRIVATE KEY"} {
				if found := bytes.Contains(image, []byte(secret)); found != (h.ID == 3) {
					t.Errorf("%q on the disk of %v: %v", secret, h.ID, found)
				}
			}
			c.Start(h.ID)
		}
		c.Settle()
		sim.Sleep(5 * time.Second) // until the stores serve
		succeed(c, c.Leader().Command("backup.make", nil, nil))
		c.PowerOff(1, 2, 3)
		for _, h := range c.Hosts() {
			h.LoseMetadata()
		}
		for _, wrong := range []string{"", other, key + ".missing"} {
			setKeyFile(c, 1, wrong)
			if _, err := c.Host(1).Restore(); !errors.Is(err, honeyant.Permission) {
				t.Fatalf("key_file = %q: %v", wrong, err)
			}
		}
		setKeyFile(c, 1, key)
		_, err := c.Host(1).Restore()
		succeed(c, err)
		for _, h := range c.Hosts() {
			c.Start(h.ID)
		}
		c.Settle() // the others get the metadata as a snapshot
		for path, data := range files {
			wantContent(c, 2, path, data)
		}
	})
}

// A machine in use begins to compress and to encrypt, and keeps its files. It does not encrypt
// while its stored map has format level 1, since the first release could not read that.
func TestEncodingBeginsOnAMachineInUse(t *testing.T) {
	key := newKeyFile(t)
	sim.Run(t, sim.Options{Nodes: 1, Tune: func(c *config.Config) { c.Compress = false }}, func(c *sim.Cluster) {
		h, text := c.Host(1), bytes.Repeat([]byte("text "), 100_000)
		copies := func() int { return bytes.Count(diskImage(c, h), text) }
		succeed(c, sim.Files{Host: h}.Put(c.TB.Context(), "/old", text))
		c.Stop(1)
		mapFile := config.Layout(h.Dir()).MapFile()
		m, err := cluster.LoadMap(mapFile)
		succeed(c, err)
		first := *m
		first.FeatureLevel = 1
		succeed(c, cluster.SaveMap(mapFile, &first))
		setKeyFile(c, 1, key)
		if _, err := h.Restore(); !errors.Is(err, honeyant.Unsupported) || copies() != 1 {
			t.Fatalf("at level 1: %v, %d plain copies", err, copies())
		}
		succeed(c, cluster.SaveMap(mapFile, m))
		cfg, err := config.Load(h.Dir())
		succeed(c, err)
		cfg.KeyFile, cfg.Compress = "", true
		succeed(c, config.Write(cfg.Dir, cfg))
		c.Start(1)
		c.Settle()
		succeed(c, sim.Files{Host: h}.Put(c.TB.Context(), "/compressed", text))
		c.Stop(1)
		setKeyFile(c, 1, key)
		c.Start(1)
		c.Settle()
		succeed(c, sim.Files{Host: h}.Put(c.TB.Context(), "/secret-name", text))
		c.PowerOff(1)
		if copies() != 1 || bytes.Contains(diskImage(c, h), []byte("secret-name")) {
			t.Error("new files are stored as they are")
		}
		c.Promote(1)
		c.Start(1)
		c.Settle()
		for _, path := range []string{"/old", "/compressed", "/secret-name"} {
			wantContent(c, 1, path, text)
		}
	})
}
