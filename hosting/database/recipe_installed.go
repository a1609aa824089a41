// This file gives other packages the programs of an installed database server. Nothing here changes
// the server's directory.

package database

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
)

// ScratchInfix follows a server's directory in the names of its copies. AppArmor allows those too.
const ScratchInfix = ".restoring."

// Installed returns the server that fits the database in dir, and the directory of its data.
func (r *Recipe) Installed(ctx context.Context, dir string) (program, data string, err error) {
	s := &Server{Recipe: r, Dir: dir}
	s.contents, err = s.inspect(dir)
	if err != nil {
		return "", "", err
	}
	if s.contents.proof == "" {
		return "", "", fmt.Errorf("%s holds no database", dir)
	}
	lack := s.checkPrograms(ctx)
	if lack != nil && IsOtherVersion(*lack) && strings.Contains(filepath.Base(dir), ScratchInfix) { // its advice would name the copy
		return "", "", fmt.Errorf("the snapshot is of %s %s, and %s is installed. To get its data, see: honeyant help distributions#older-snapshots", r.Title, s.contents.Version, s.has)
	}
	if lack != nil {
		return "", "", fmt.Errorf("%s. %s", lack.Text, lack.Do)
	}
	return s.installed[0], filepath.Dir(s.path(s.contents.proof)), nil
}
