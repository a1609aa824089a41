// New kernels never cache the ACL of a mount's root, and ask for it at each path of a user.
//
// Invariant: the step in doc/access/php.md ends those requests, and changes nobody's access.

package fuse_test

import (
	"errors"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

func TestPathsNeedNoACLOfARootWithoutAGroup(t *testing.T) {
	const user, emptyGroup, paths = 1001, 65530, 200
	d := serve(t, 1)
	root := d.paths[0]
	prepare(t, root)
	aclRequests := func() int {
		return d.requests(func() {
			for range paths { // the user keeps the group root
				succeed(t, openAs(user, filepath.Join(root, "a/b/small"), unix.O_RDONLY))
			}
		})["GETXATTR"]
	}
	calm()
	t.Logf("%d paths ask for %d ACLs", paths, aclRequests())

	succeed(t, unix.Chown(root, -1, emptyGroup))
	succeed(t, unix.Chmod(root, 0o705))
	calm()
	// The three entries below the root are asked for again when their timeouts end.
	if n := aclRequests(); n > paths/4 {
		t.Errorf("%d paths still ask for %d ACLs", paths, n)
	}
	succeed(t, openAs(user, root, unix.O_RDONLY))
	err := openAs(user, filepath.Join(root, "new"), unix.O_CREAT|unix.O_WRONLY)
	if !errors.Is(err, unix.EACCES) {
		t.Errorf("a user creates a file in the root: %v", err)
	}
}
