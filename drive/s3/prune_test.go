package s3

import (
	"os"
	"runtime"
	"strings"
	"testing"

	sdk "github.com/aws/aws-sdk-go-v2/service/s3"
	"golang.org/x/sys/unix"
)

// posixACL gives the owner all, and the group, user 1234 and others what perm says.
func posixACL(perm byte) []byte {
	acl := []byte{2, 0, 0, 0}
	for _, entry := range [][2]byte{{1, 7}, {2, perm}, {4, perm}, {0x10, perm}, {0x20, perm}} {
		acl = append(acl, entry[0], 0, entry[1], 0, 0xd2, 4, 0, 0)
	}
	return acl
}

func TestNoDeletionShedsAMode(t *testing.T) {
	changes := []func(dir string) error{
		func(dir string) error { return os.Chmod(dir, 0o710) },
		func(dir string) error { return unix.Setxattr(dir, "system.posix_acl_access", posixACL(5), 0) },
		func(dir string) error { return unix.Setxattr(dir, "system.posix_acl_default", posixACL(0), 0) },
	}
	if os.Geteuid() == 0 {
		changes = append(changes, func(dir string) error { return os.Chown(dir, 1234, 1234) })
	}
	for _, change := range changes {
		s := serve(t)
		s.put("top/otto/first", "")
		must(0, change(s.path("top/otto")))
		s.put("top/otto/heir/second", "") // what it inherits is not its own
		for _, key := range []string{"top/otto/first", "top/otto/heir/second", "top/otto/"} {
			must(s.DeleteObject(t.Context(), &sdk.DeleteObjectInput{Bucket: bucket, Key: &key}))
		}
		s.same(s.signed("DELETE /pot", ""), "InvalidBucketState")
		s.same(s.tree(), "top top/otto")

		must(0, os.RemoveAll(s.path("top")))
		must(0, change(s.path("")))
		s.same(s.signed("DELETE /pot", ""), "InvalidBucketState")
	}
}

// Each step of a path allocates, so allocations count the steps where a clock would be noisy.
func TestWorkGrowsInProportionToDepth(t *testing.T) {
	s := serve(t)
	cost := func(depth int) (costs []uint64) {
		key := "/pot/" + strings.Repeat("d/", depth) + "f"
		for _, line := range []string{"PUT " + key, "GET " + key, "GET /pot", "DELETE " + key + "/" + strings.Repeat("d/", depth) + "f", "DELETE " + key} {
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			s.same(s.signed(line, "")[:2], "20")
			runtime.ReadMemStats(&after)
			costs = append(costs, after.Mallocs-before.Mallocs)
		}
		s.same(s.tree(), "")
		return costs
	}
	shallow, deep := cost(30), cost(240)
	for i := range deep {
		if deep[i] > 10*shallow[i] {
			t.Errorf("request %d: eight times the depth costs %d for %d", i, deep[i], shallow[i])
		}
	}
}
