// This file creates a machine's account for the user of a site or service, who has the same ID
// everywhere. Nothing runs under an ID that belongs to another account of the machine.

package spec

import (
	"bytes"
	"context"
	"fmt"
	"os/exec"
	"os/user"
	"time"
)

// The IDs lie above those that useradd and systemd hand out, and below those of /etc/subuid.
const (
	FirstOwnUser = 70001
	LastOwnUser  = 99999
)

// toolDeadline bounds groupadd and useradd.
const toolDeadline = time.Minute

// IsOwnUser reports whether an ID lies in that range.
func IsOwnUser(id uint32) bool { return FirstOwnUser <= id && id <= LastOwnUser }

// OwnUserName names both the user and the group of an ID.
func OwnUserName(id uint32) string { return fmt.Sprint("colony-", id) }

// CheckOwnUser fails if this machine has given the ID to somebody else.
func CheckOwnUser(id uint32) error {
	if u, err := user.LookupId(fmt.Sprint(id)); err == nil && u.Username != OwnUserName(id) {
		return fmt.Errorf("the ID %d belongs to the user %s there. Give that one another: usermod --uid ID %[2]s", id, u.Username)
	}
	if g, err := user.LookupGroupId(fmt.Sprint(id)); err == nil && g.Name != OwnUserName(id) {
		return fmt.Errorf("the ID %d belongs to the group %s there. Give that one another: groupmod --gid ID %[2]s", id, g.Name)
	}
	return nil
}

// EnsureOwnUser makes what is missing of the account.
func EnsureOwnUser(ctx context.Context, id uint32) error {
	if err := CheckOwnUser(id); err != nil {
		return err
	}
	number := fmt.Sprint(id)
	if _, err := user.LookupGroupId(number); err != nil {
		if err := run(ctx, "groupadd", "--system", "--gid", number, OwnUserName(id)); err != nil {
			return err
		}
	}
	if _, err := user.LookupId(number); err == nil {
		return nil
	}
	return run(ctx, "useradd", "--system", "--no-log-init", "--uid", number, "--gid", number,
		"--home-dir", "/nonexistent", "--shell", "/usr/sbin/nologin", OwnUserName(id))
}

func run(ctx context.Context, tool string, args ...string) error {
	ctx, cancel := context.WithTimeout(ctx, toolDeadline)
	defer cancel()
	out, err := exec.CommandContext(ctx, tool, args...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("its user cannot be created: %s: %w: %s", tool, err, bytes.TrimSpace(out))
	}
	return nil
}
