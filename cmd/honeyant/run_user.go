//go:build linux && !desk

package main

import (
	"fmt"
	"math"
	"os/user"
	"strconv"
	"strings"
	"syscall"
)

// credential returns the IDs of USER or USER:GROUP, and the environment that names the user. As
// with chown, a name goes before a number.
func credential(text string) (*syscall.Credential, []string, error) {
	name, group, hasGroup := strings.Cut(text, ":")
	if name == "" || hasGroup && (group == "" || strings.Contains(group, ":")) {
		return nil, nil, fmt.Errorf("%q: want USER or USER:GROUP, by name or number", text)
	}
	u, known, err := findUser(name)
	if err != nil {
		return nil, nil, fmt.Errorf("%w. Create the user, with the same ID on all machines", err)
	}
	if hasGroup {
		if u.Gid, err = findGroup(group); err != nil {
			return nil, nil, fmt.Errorf("%w. Create the group, with the same ID on all machines", err)
		}
	}
	groups := []string{u.Gid}
	if known {
		if groups, err = u.GroupIds(); err != nil {
			return nil, nil, err
		}
	}
	var ids []uint32
	for _, text := range append([]string{u.Uid, u.Gid}, groups...) {
		id, ok := accountID(text)
		if !ok {
			return nil, nil, fmt.Errorf("%s has the invalid ID %q", name, text)
		}
		ids = append(ids, id)
	}
	return &syscall.Credential{Uid: ids[0], Gid: ids[1], Groups: ids[2:]}, []string{"HOME=" + u.HomeDir, "USER=" + u.Username, "LOGNAME=" + u.Username}, nil
}

// findUser gives a number without an account the group of that number, so that it is not root's.
func findUser(name string) (u *user.User, known bool, err error) {
	u, err = user.Lookup(name)
	id, ok := accountID(name)
	if err == nil || !ok {
		return u, true, err
	}
	name = fmt.Sprint(id)
	if u, err = user.LookupId(name); err == nil {
		return u, true, nil
	}
	return &user.User{Uid: name, Gid: name, Username: name, HomeDir: "/"}, false, nil
}

func findGroup(name string) (gid string, _ error) {
	g, err := user.LookupGroup(name)
	if err == nil {
		return g.Gid, nil
	}
	if id, ok := accountID(name); ok {
		return fmt.Sprint(id), nil
	}
	return "", err
}

// accountID refuses the highest number, which the kernel takes for "leave it as it is".
func accountID(text string) (uint32, bool) {
	id, err := strconv.ParseUint(text, 10, 32)
	return uint32(id), err == nil && id != math.MaxUint32
}
