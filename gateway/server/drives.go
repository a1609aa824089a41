// Before a drive is added, the users of its file are kept to the present drives. Those of the
// Caddyfile count too, or their users would be locked out.

package server

import (
	"errors"
	"io/fs"
	"os"
	"slices"

	"github.com/caddyserver/caddy/v2/caddyconfig/caddyfile"
)

// Drive is a directory that WebDAV, S3 or SFTP serves.
type Drive struct {
	Dir   string
	Users string // "" for the default file
}

// Drives returns those of a Caddyfile, which need not exist, and of its additions.
func Drives(file string, added []Addition) (all []Drive, _ error) {
	text, err := os.ReadFile(file)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	blocks, err := caddyfile.Parse(file, append(text, '\n')) // it refuses empty text
	if err != nil {
		return nil, err
	}
	for _, block := range blocks {
		for _, segment := range block.Segments {
			all = append(all, drivesIn(caddyfile.NewDispenser(segment))...)
		}
	}
	for _, a := range added {
		all = append(all, Drive{a.Dav, a.Users}, Drive{a.S3, a.Users}, Drive{a.SFTP, a.Users})
	}
	return slices.DeleteFunc(all, func(d Drive) bool { return d.Dir == "" }), nil
}

// drivesIn finds the directives at any depth, such as in handle_path.
func drivesIn(d *caddyfile.Dispenser) (all []Drive) {
	for d.Next() {
		directive, args := d.Val(), d.RemainingArgs()
		if len(args) == 0 || !slices.Contains([]string{"dav", "s3", sftpName}, directive) {
			continue
		}
		drive := Drive{Dir: args[len(args)-1]} // a matcher may come first
		for nesting := d.Nesting(); d.NextBlock(nesting); {
			option, values := d.Val(), d.RemainingArgs()
			if option == "users" && len(values) == 1 {
				drive.Users = values[0]
			}
		}
		all = append(all, drive)
	}
	return all
}
