// This file reads users and files from an image. It starts nothing, and leaves no container or
// volume behind.

package compose

import (
	"archive/tar"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"path"
	"strconv"
	"strings"

	"github.com/honeyant/honeyant/api/spec"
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
	var passwd []byte
	err := s.Chosen.open(ctx, func(ctx context.Context, c *Container) (err error) {
		passwd, err = c.read(ctx, "/etc/passwd", longestPasswd)
		return err
	})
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

// SumOf names the contents of its files in a directory, which it need not have.
func (i *Image) SumOf(ctx context.Context, dir string) (string, error) {
	hash := sha256.New()
	err := i.eachFile(ctx, dir, func(h *tar.Header, content io.Reader) error {
		fmt.Fprintln(hash, h.Name, h.Size)
		_, err := io.Copy(hash, content)
		return err
	})
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("%x", hash.Sum(nil)), nil
}

// DatabaseIn returns a file of one that it has in a directory, or "".
func (i *Image) DatabaseIn(ctx context.Context, dir string) (file string, _ error) {
	err := i.eachFile(ctx, dir, func(h *tar.Header, content io.Reader) error {
		first, err := io.ReadAll(io.LimitReader(content, spec.SignatureBytes))
		if spec.IsDatabaseMarker(path.Base(h.Name)) || spec.HasDatabaseSignature(first) {
			file = path.Join(path.Dir(dir), h.Name)
		}
		return err
	})
	return file, err
}

// eachFile visits those in a directory that may have data.
func (i *Image) eachFile(ctx context.Context, dir string, visit func(*tar.Header, io.Reader) error) error {
	err := i.open(ctx, func(ctx context.Context, c *Container) error {
		resp, err := request(ctx, http.MethodGet, c.target("archive?path="+url.QueryEscape(dir)), nil)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		for files := tar.NewReader(resp.Body); ; {
			h, err := files.Next()
			if err == nil && !isPlaceholder(h.Name, h.FileInfo()) {
				err = visit(h, files)
			}
			if err != nil {
				return err
			}
		}
	})
	if err == io.EOF || err == errAbsent {
		return nil
	}
	return err
}

// SumOfNothing is the result of SumOf for a directory without such files.
var SumOfNothing = fmt.Sprintf("%x", sha256.Sum256(nil))

// Export copies a directory of the image into one of the machine, unless the image lacks it.
func (i *Image) Export(ctx context.Context, dir, into string) error {
	err := i.open(ctx, func(ctx context.Context, c *Container) error { return c.Export(ctx, dir, into) })
	if err == errAbsent {
		return nil
	}
	return err
}

// open makes a container for a look, since the engine shows only the files of those.
func (i *Image) open(ctx context.Context, look func(context.Context, *Container) error) error {
	ctx, cancel := context.WithTimeout(ctx, readDeadline)
	defer cancel()
	labels := map[string]string{nameLabel: "", dirLabel: ""}                                                                   // a built image has those of its project
	body, _ := json.Marshal(map[string]any{"Image": i.ID, "Cmd": []string{"none"}, "Labels": labels, "NetworkDisabled": true}) // plain values
	resp, err := request(ctx, http.MethodPost, "/containers/create", body)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	var c Container
	if err := json.NewDecoder(resp.Body).Decode(&c); err != nil {
		return err
	}
	err = look(ctx, &c)
	return cmp.Or(err, ask(context.WithoutCancel(ctx), http.MethodDelete, "/containers/"+c.ID+"?v=1", nil))
}
