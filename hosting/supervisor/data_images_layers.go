// This file stores the layers of `docker save` once, by their sums. A layer gets its name only when
// it is whole and synced. The engine never gets a complete archive with a layer that does not match
// its sum.

package supervisor

import (
	"archive/tar"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/honeyant/honeyant/internal/fsutil"
)

const (
	// layerKey is the PAX record of an empty entry whose content is a layer. An archive of 0.7.0
	// has none.
	layerKey = "HONEYANT.layer"
	// largestInline is the size up to which a file stays in the archive.
	largestInline = 32 << 10
)

// layerStore is layersDir.
type layerStore struct {
	root  *os.Root // the service's directory
	spool string   // a local directory
	room  func(size int64) error
}

// eachEntry visits those of an archive.
func eachEntry(archive io.Reader, visit func(h *tar.Header, content io.Reader) error) error {
	for entries := tar.NewReader(archive); ; {
		h, err := entries.Next()
		if err == io.EOF {
			return nil
		}
		if err == nil {
			err = visit(h, entries)
		}
		if err != nil {
			return err
		}
	}
}

func namedLayers(archive io.Reader) (sums []string, _ error) {
	err := eachEntry(archive, func(h *tar.Header, _ io.Reader) error {
		if sum := h.PAXRecords[layerKey]; sum != "" {
			sums = append(sums, sum)
		}
		return nil
	})
	return sums, err
}

// split stores the layers of a whole archive, and writes the rest.
func (l layerStore) split(rest io.Writer, whole io.Reader) error {
	if err := makePrivate(l.root, layersDir); err != nil {
		return err
	}
	out := tar.NewWriter(rest)
	err := eachEntry(whole, func(h *tar.Header, content io.Reader) error {
		if h.Size <= largestInline {
			return copyEntryOf(out, h, content)
		}
		sum, err := l.put(content)
		if err != nil {
			return err
		}
		return out.WriteHeader(&tar.Header{Name: h.Name, Mode: h.Mode, PAXRecords: map[string]string{layerKey: sum}})
	})
	if err != nil {
		return err
	}
	return errors.Join(out.Close(), fsutil.Sync(l.root.Open(layersDir)))
}

func copyEntryOf(out *tar.Writer, h *tar.Header, content io.Reader) error {
	if err := out.WriteHeader(h); err != nil {
		return err
	}
	_, err := io.Copy(out, content)
	return err
}

// put learns the sum on the local disk, so that a known layer does not cross the network.
func (l layerStore) put(content io.Reader) (sum string, _ error) {
	spool, err := os.CreateTemp(l.spool, "layer-")
	if err != nil {
		return "", err
	}
	defer spool.Close()
	if err := os.Remove(spool.Name()); err != nil {
		return "", err
	}
	hash := sha256.New()
	size, err := io.Copy(io.MultiWriter(spool, hash), content)
	if err != nil {
		return "", err
	}
	sum = hex.EncodeToString(hash.Sum(nil))
	if info, err := l.root.Lstat(layersDir + "/" + sum); err == nil && info.Size() == size {
		return sum, nil
	}
	if err := l.room(size); err != nil {
		return "", err
	}
	const part = layersDir + "/part"
	f, err := l.root.Create(part)
	if err != nil {
		return "", err
	}
	_, err = io.Copy(f, io.NewSectionReader(spool, 0, size))
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return "", errors.Join(err, l.root.Remove(part))
	}
	return sum, l.root.Rename(part, layersDir+"/"+sum)
}

// join is the inverse of split, but leaves the layers empty that the engine has.
func (l layerStore) join(whole io.Writer, rest io.Reader, present map[string]bool) error {
	out := tar.NewWriter(whole)
	err := eachEntry(rest, func(h *tar.Header, content io.Reader) error {
		sum := h.PAXRecords[layerKey]
		if sum == "" || present[sum] {
			return copyEntryOf(out, h, content)
		}
		return l.get(out, h, sum)
	})
	if err != nil {
		return err
	}
	return out.Close()
}

// get holds the last byte back until the sum is known.
func (l layerStore) get(out *tar.Writer, h *tar.Header, sum string) error {
	f, err := l.root.Open(layersDir + "/" + sum)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	if err := out.WriteHeader(&tar.Header{Name: h.Name, Mode: h.Mode, Size: max(info.Size(), 1)}); err != nil {
		return err
	}
	hash := sha256.New()
	content := io.TeeReader(f, hash)
	if _, err := io.CopyN(out, content, max(info.Size()-1, 0)); err != nil {
		return err
	}
	last, err := io.ReadAll(io.LimitReader(content, 1))
	if err != nil {
		return err
	}
	if hex.EncodeToString(hash.Sum(nil)) != sum {
		return fmt.Errorf("somebody has changed %s; remove it", f.Name())
	}
	_, err = out.Write(last)
	return err
}
