// A folder holds for all sites, and the first one locks out everybody who has none. So the
// dashboard gives only real directories of its own drive, and only once users are limited to
// folders. Directories and quotas come first: nobody gets a folder that still lacks its quota.

package web

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/api/accounts"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/internal/human"
)

// userFolders changes what one user reaches. All paths are from the volume's root.
type userFolders struct {
	Name   string            `json:"name"`
	Give   []accounts.Folder `json:"give"`
	Take   []string          `json:"take"`
	Quotas []folderQuota     `json:"quotas"`
}

type folderQuota struct {
	Path  string `json:"path"`  // accounts.EachUser stands for the user of the request
	Bytes int64  `json:"bytes"` // 0: none
}

func (u userFolders) describe() string { return "change the folders of " + u.Name + u.details() }

func (u userFolders) details() (text string) {
	for _, f := range u.Give {
		text += "; give " + f.Path
		if f.ReadOnly {
			text += " (read-only)"
		}
	}
	for _, dir := range u.Take {
		text += "; take " + dir
	}
	for _, q := range u.Quotas {
		text += "; set the quota of " + q.Path + " to " + human.Size(q.Bytes)
	}
	return text
}

// listQuotas returns the limits in bytes, by the path from the volume's root.
func (c *adminCall) listQuotas() (any, error) {
	var list []api.QuotaStatus
	err := api.QuotaLsMethod.Query(c.ctx, c.colony.Registry.Call, &list)
	limits := map[string]int64{}
	for _, q := range list {
		limits[path.Join("/", strings.TrimPrefix(q.Path, c.colony.Mount))] = q.LimitBytes
	}
	return limits, err
}

func (c *adminCall) changeFolders(u userFolders) (any, error) {
	if u.Name == accounts.Anonymous {
		return nil, refuse(http.StatusForbidden, "only the command line opens folders to visitors without a login: honeyant user folder anonymous DIRECTORY")
	}
	if _, err := c.accounts().Get(c.ctx, u.Name); err != nil { // before anything is made
		return nil, err
	}
	all, err := c.accounts().List(c.ctx)
	if err != nil {
		return nil, err
	}
	if err := c.prepareFolders(all, u); err != nil {
		return nil, err
	}
	return nil, c.accounts().ChangeFolders(c.ctx, u.Name, u.Give, u.Take)
}

// prepareFolders checks a request, makes its directories and sets their quotas.
func (c *adminCall) prepareFolders(all accounts.All, u userFolders) error {
	if all.Open() && len(u.Give)+len(u.Take) > 0 {
		return refuse(http.StatusConflict, "all users reach everything; start using folders first")
	}
	if err := c.checkFolders(all, u); err != nil {
		return err
	}
	for _, f := range u.Give {
		fixed, _, _ := strings.Cut(f.Path, accounts.EachUser) // the doors make the rest
		if err := c.makeFolder(fixed, false); err != nil {
			return err
		}
	}
	for _, q := range u.Quotas {
		dir := strings.ReplaceAll(q.Path, accounts.EachUser, u.Name)
		if err := c.makeFolder(dir, dir != q.Path); err != nil {
			return err
		}
		request := api.QuotaRequest{PathRequest: api.PathRequest{Path: dir, InVolume: true}, Bytes: &q.Bytes}
		if err := api.QuotaSetMethod.Call(c.ctx, c.colony.Registry.Call, request, nil); err != nil {
			return err
		}
	}
	return nil
}

func (c *adminCall) checkFolders(all accounts.All, u userFolders) error {
	sites, err := c.servedSites()
	for _, f := range u.Give {
		err = cmp.Or(err, c.checkInDrive(u.Name, f.Path), checkUnpublished(sites, f.Path))
	}
	reached := slices.Concat(u.Give, all.FoldersOf(u.Name), all.FoldersOf(accounts.Everybody))
	for _, q := range u.Quotas {
		err = cmp.Or(err, c.checkInDrive(u.Name, q.Path), checkQuota(u.Name, q, reached))
	}
	return err
}

func (c *adminCall) checkInDrive(user, dir string) error {
	if err := accounts.ValidFolder(user, dir); err != nil {
		return refuse(http.StatusBadRequest, fmt.Sprintf("the path %q cannot be a folder: write names with / between them, such as team/photos, and %s only as a whole name", dir, accounts.EachUser))
	}
	if !liesIn(dir, c.colony.Dir) || access.Own(dir) {
		return refuse(http.StatusBadRequest, "this drive does not serve "+dir+"; for other folders: honeyant user folder --help")
	}
	return nil
}

// checkUnpublished refuses a folder that a site's static files would leave out from then on.
func checkUnpublished(sites []spec.Site, dir string) error {
	for _, s := range sites {
		if root := cmp.Or(s.Root, s.PHP); root != "" && dir != root && liesIn(dir, root) {
			return refuse(http.StatusConflict, fmt.Sprintf("the site %s would stop publishing %s; to give it anyway: honeyant user folder --help", s.Name, dir))
		}
	}
	return nil
}

func checkQuota(user string, q folderQuota, reached []accounts.Folder) error {
	hasDir := !accounts.IsGroup(user) && user != "." && user != ".." && !strings.Contains(user, "/")
	switch {
	case q.Bytes < 0:
		return refuse(http.StatusBadRequest, "a quota cannot be negative")
	case !slices.ContainsFunc(reached, func(f accounts.Folder) bool { return f.Path == q.Path }):
		return refuse(http.StatusBadRequest, "the path "+q.Path+" is no folder of "+user)
	case strings.Contains(q.Path, accounts.EachUser) && !hasDir:
		return refuse(http.StatusBadRequest, fmt.Sprintf("the name %s gets no directory in %s, so leave its quota empty", user, q.Path))
	}
	return nil
}

func liesIn(p, dir string) bool { return strings.HasPrefix(p+"/", strings.TrimSuffix(dir, "/")+"/") }

// makeFolder gives up at the act's deadline, since a mount can wait for much longer.
func (c *adminCall) makeFolder(dir string, private bool) error {
	made := make(chan error, 1)
	go func() { made <- c.makeDirectories(dir, private) }()
	select {
	case err := <-made:
		return err
	case <-c.ctx.Done():
		return fmt.Errorf("the colony's files do not answer, so %s was not made: %w", dir, c.ctx.Err())
	}
}

// makeDirectories stops at a symlink, which a user may have planted where the next folder will be.
func (c *adminCall) makeDirectories(dir string, private bool) error {
	top, err := os.Open(path.Join(c.colony.Mount, c.colony.Dir))
	if err != nil {
		return err
	}
	view, err := access.Open(c.ctx, top, access.Visitor{})
	if err != nil {
		return errors.Join(err, top.Close())
	}
	defer view.Close()
	names := strings.FieldsFunc(strings.TrimPrefix(dir, c.colony.Dir), func(r rune) bool { return r == '/' })
	for i := range names {
		at := path.Join(names[:i+1]...)
		info, err := view.Lstat(at)
		switch {
		case errors.Is(err, fs.ErrNotExist):
			err = view.MkdirAll(at, func(made *os.File) error {
				if private && i == len(names)-1 {
					return made.Chmod(0o700) // as the doors make it
				}
				return nil
			})
		case err == nil && !info.IsDir():
			err = errors.New("it is a file or a symlink")
		}
		if err != nil {
			return refuse(http.StatusBadRequest, "the path "+at+" cannot be a folder: "+honeyant.Plain(err))
		}
	}
	return nil
}
