// A bind has the owner that it has on the machine, and a container's user may be only a name.
//
// Invariant: the look into an image starts nothing, and leaves no container or volume.

package compose

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"strings"
)

// longestPasswd bounds what is read of an image's /etc/passwd.
const longestPasswd = 1 << 20

// UID returns the user as whom the service's containers start. Chosen must be set.
func (s *Service) UID(ctx context.Context) (int, error) {
	name, _, _ := strings.Cut(cmp.Or(s.User, s.Chosen.Config.User), ":")
	if name == "" || name == "root" {
		return 0, nil
	}
	if uid, err := strconv.Atoi(name); err == nil {
		return uid, nil
	}
	passwd, err := s.Chosen.read(ctx, "/etc/passwd", longestPasswd)
	if err != nil {
		return 0, fmt.Errorf("cannot read the image's /etc/passwd: %w", err)
	}
	for line := range strings.Lines(string(passwd)) {
		if fields := strings.Split(line, ":"); len(fields) > 2 && fields[0] == name {
			return strconv.Atoi(fields[2])
		}
	}
	return 0, fmt.Errorf("the image has no user %s", name)
}

// read returns the beginning of one of its files. The engine tells that only of a container.
func (i *Image) read(ctx context.Context, file string, most int64) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, readDeadline)
	defer cancel()
	body, _ := json.Marshal(map[string]any{"Image": i.ID, "Cmd": []string{"none"}, "NetworkDisabled": true}) // plain values
	resp, err := request(ctx, http.MethodPost, "/containers/create", body)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	var c Container
	if err := json.NewDecoder(resp.Body).Decode(&c); err != nil {
		return nil, err
	}
	text, err := c.read(ctx, file, most)
	return text, cmp.Or(err, ask(context.WithoutCancel(ctx), http.MethodDelete, "/containers/"+c.ID+"?v=1", nil))
}
