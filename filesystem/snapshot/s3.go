package snapshot

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
)

const s3Rules = "user.honeyant.s3.lifecycle"

// isS3Setting reports whether an extended attribute is a setting of an S3 bucket. Those expire and
// publish files, and their owner may have withdrawn them since the snapshot.
func isS3Setting(name string) bool { return strings.HasPrefix(name, "user.honeyant.s3.") }

// keepS3Settings leaves each directory of a restored tree only the S3 settings that the one which
// it replaces has too. A newer rule or policy was not meant for the files that come back. old is 0
// if the tree replaces none. at is its future path.
func keepS3Settings(ctx context.Context, k *Manager, at string, old, tree honeyant.Ino) error {
	restored, err := s3Settings(ctx, k, tree)
	if err != nil {
		return err
	}
	present, err := s3Settings(ctx, k, old)
	if ignoreGone(err) != nil {
		return err
	}
	for name, value := range restored {
		if now, ok := present[name]; ok && now == value {
			continue
		}
		_, err := k.o.Meta.Do(ctx, &meta.RemoveXattr{Volume: k.o.Volume, Ino: tree, Name: name})
		if err != nil {
			return err
		}
	}
	if !maps.Equal(restored, present) {
		k.remark(fmt.Sprintf("%q comes back without some S3 settings, such as a public policy or lifecycle rules. Set those that you want again.", path.Base(at)))
	}
	if rules, ok := restored[s3Rules]; ok && present[s3Rules] == rules {
		k.remark(fmt.Sprintf("%q keeps its S3 lifecycle rules, which expire old files again.", path.Base(at)))
	}
	return k.entries(ctx, tree, func(e meta.DirEntry) error {
		if e.Type != honeyant.ModeDir {
			return nil
		}
		replaced, err := subdirectory(ctx, k, old, e.Name)
		if err != nil {
			return err
		}
		return keepS3Settings(ctx, k, path.Join(at, e.Name), replaced, e.Ino)
	})
}

// s3Settings returns those of a directory, or none if dir is 0.
func s3Settings(ctx context.Context, k *Manager, dir honeyant.Ino) (map[string]string, error) {
	if dir == 0 {
		return nil, nil
	}
	all, err := meta.Do(ctx, k.o.Meta, &meta.ListXattr{Volume: k.o.Volume, Ino: dir})
	if err != nil {
		return nil, err
	}
	settings := map[string]string{}
	for _, name := range all.Names {
		if !isS3Setting(name) {
			continue
		}
		x, err := meta.Do(ctx, k.o.Meta, &meta.GetXattr{Volume: k.o.Volume, Ino: dir, Name: name})
		if errors.Is(err, honeyant.NoAttr) {
			continue
		}
		if err != nil {
			return nil, err
		}
		settings[name] = string(x.Value)
	}
	return settings, nil
}

// subdirectory returns 0 if parent is 0, or has no directory of that name.
func subdirectory(ctx context.Context, k *Manager, parent honeyant.Ino, name string) (honeyant.Ino, error) {
	if parent == 0 {
		return 0, nil
	}
	a, err := k.lookup(ctx, parent, name)
	if err != nil || !a.IsDir() || meta.ShowsBucket(a.Ino) {
		return 0, ignoreGone(err)
	}
	return a.Ino, nil
}
