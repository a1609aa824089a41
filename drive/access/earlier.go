// This file serves a hashed asset of the previous release, but only for a missing name in a
// directory that the visitor may see.

package access

import (
	"context"
	"errors"
	"io/fs"
	"path"
)

// FindEarlier returns the stored file for a path in an application's directory, or "".
type FindEarlier func(appDir, name string) string

type earlierKey struct{}

// WithEarlier returns a context in which an application still has the assets of the release before.
func WithEarlier(ctx context.Context, find FindEarlier) context.Context {
	return context.WithValue(ctx, earlierKey{}, find)
}

// Earlier returns the stored file that stands in for a name of a view, or "".
func Earlier(ctx context.Context, v *View, name string) string {
	find, _ := ctx.Value(earlierKey{}).(FindEarlier)
	if find == nil || v.app == "" || !IsHashedAsset(name) {
		return ""
	}
	if _, err := v.Lstat(name); !errors.Is(err, fs.ErrNotExist) {
		return ""
	}
	dir, err := v.OpenDir(path.Dir(name))
	if err != nil {
		return ""
	}
	defer dir.Close()
	inApp, inside := below(join(dir.Name(), path.Base(name)), v.app)
	if !inside || !v.Shows(dir, path.Base(name)) {
		return ""
	}
	return find(v.app, inApp)
}
