package demo

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
)

// source is a file to copy: its path below the source directory and what it holds.
type source struct {
	rel  string
	path string
	size int64
	sum  [sha256.Size]byte
}

// The demo takes this much of a large tree, so that it ends in about a minute.
const (
	maxFiles = 1200
	maxBytes = 160 << 20
)

// makeSource fills dir with files as a home directory has them: many small ones, a few large ones.
// They are the same on every machine, so the demo needs nothing but this program.
func makeSource(dir string) error {
	const (
		folders, each = 20, 30
		most          = 64 << 10
		large         = 12 << 20
	)
	random := rand.NewChaCha8([32]byte{})
	put := func(path string, size int) error {
		data := make([]byte, size)
		random.Read(data) // never fails
		return os.WriteFile(path, data, 0o644)
	}
	for i := range folders {
		folder := filepath.Join(dir, fmt.Sprintf("folder-%02d", i))
		if err := os.MkdirAll(folder, 0o755); err != nil {
			return err
		}
		for k := range each {
			size := int(random.Uint64()%most) >> (k % 8) // half of them below 4 KiB
			if err := put(filepath.Join(folder, fmt.Sprintf("file-%02d", k)), size); err != nil {
				return err
			}
		}
	}
	for _, name := range []string{"film-1", "film-2"} {
		if err := put(filepath.Join(dir, name), large); err != nil {
			return err
		}
	}
	return nil
}

// collect walks dir and reads every file once for its sum.
func collect(dir string) (list []source, total int64, cut bool, err error) {
	add := func(path string) error {
		data, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		rel, err := filepath.Rel(dir, path)
		if err != nil {
			return err
		}
		list = append(list, source{rel: rel, path: path, size: int64(len(data)), sum: sha256.Sum256(data)})
		total += int64(len(data))
		return nil
	}
	err = filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && (d.Name() == ".git" || d.Name() == "node_modules") {
			return filepath.SkipDir
		}
		if !d.Type().IsRegular() {
			return nil
		}
		if len(list) >= maxFiles || total >= maxBytes {
			cut = true
			return filepath.SkipAll
		}
		return add(path)
	})
	if err == nil && len(list) < 4 {
		err = fmt.Errorf("%s holds %d files; give --from a directory with more", dir, len(list))
	}
	return list, total, cut, err
}
