package supervisor

// Files in the colony carry numbers, not names. A service's user must have the same ID on each
// machine, and no other user may have it: that one could read the service's files.

import (
	"bytes"
	"context"
	"fmt"
	"os/exec"
	"os/user"
	"strconv"
	"strings"
	"time"

	"github.com/honeyant/honeyant/api/spec"
)

// useraddDeadline bounds the creation of a user.
const useraddDeadline = time.Minute

// checkUser may create an own user, or that of a recipe. Any other may need a home or groups, so a
// person does that.
func checkUser(ctx context.Context, s *spec.Service, create bool) *spec.Problem {
	if s.HasOwnUser() {
		return checkOwnUser(ctx, s.UID)
	}
	name, group, _ := strings.Cut(s.User, ":")
	if lack := checkGroup(group, fmt.Sprint(s.GID)); lack != nil {
		return lack
	}
	id := fmt.Sprint(s.UID)
	if name == "" || name == id {
		return nil
	}
	u, err := user.Lookup(name)
	if err == nil && u.Uid == id {
		return nil
	}
	if other, err := user.LookupId(id); err == nil {
		return &spec.Problem{Text: fmt.Sprintf("the service's user %s has the ID %s, which belongs to %s there", name, id, other.Username),
			Do: fmt.Sprintf("Give %s another ID there: usermod --uid ID %[1]s", other.Username)}
	}
	if err == nil {
		return &spec.Problem{Text: fmt.Sprintf("the user %s has the ID %s there, and %s in the colony", name, u.Uid, id),
			Do: fmt.Sprintf("Run there: usermod --uid %s %s", id, name)}
	}
	useradd := []string{"useradd", "--system", "--uid", id, "--user-group", "--shell", "/usr/sbin/nologin", name}
	lack := &spec.Problem{Text: fmt.Sprintf("the user %s is missing", name), Do: "Run there: " + strings.Join(useradd, " ")}
	if s.Recipe == "" {
		return lack
	}
	if !create {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, useraddDeadline)
	defer cancel()
	out, err := exec.CommandContext(ctx, useradd[0], useradd[1:]...).CombinedOutput()
	if err == nil {
		return nil
	}
	lack.Text = fmt.Sprintf("the user %s could not be created: %v: %s", name, err, bytes.TrimSpace(out))
	return lack
}

func checkOwnUser(ctx context.Context, id uint32) *spec.Problem {
	if err := spec.EnsureOwnUser(ctx, id); err != nil {
		return &spec.Problem{Text: err.Error()}
	}
	return nil
}

func checkGroup(name, id string) *spec.Problem {
	if _, err := strconv.Atoi(name); name == "" || err == nil {
		return nil
	}
	g, err := user.LookupGroup(name)
	switch {
	case err != nil:
		return &spec.Problem{Text: fmt.Sprintf("the group %s is missing", name), Do: fmt.Sprintf("Run there: groupadd --system --gid %s %s", id, name)}
	case g.Gid != id:
		return &spec.Problem{Text: fmt.Sprintf("the group %s has the ID %s there, and %s in the colony", name, g.Gid, id),
			Do: fmt.Sprintf("Run there: groupmod --gid %s %s", id, name)}
	}
	return nil
}
