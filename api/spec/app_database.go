// This file defines the record of an application's database, and the variables that lead to it. The
// record is stored before the server learns the password, so no password is lost.

package spec

import (
	"context"
	"errors"
	"net"
	"net/url"
	"path"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/registry"
)

// AppDatabase is an application's own, on one of the colony's servers.
type AppDatabase struct {
	Recipe   string `json:"recipe"`
	Server   string `json:"server"`  // the path of its service
	Address  string `json:"address"` // the service's LocalAddress
	Name     string `json:"name"`    // of the database and of its user
	Password string `json:"password"`
}

// DatabaseVariables are the names of an AppDatabase's variables.
var DatabaseVariables = []string{"DATABASE_URL", "DB_HOST", "DB_NAME", "DB_PASSWORD", "DB_PORT", "DB_USER"}

// Variables returns a new map. It is empty for nil.
func (d *AppDatabase) Variables() map[string]string {
	if d == nil {
		return map[string]string{}
	}
	u := url.URL{Scheme: "mysql", User: url.UserPassword(d.Name, d.Password), Host: d.Address, Path: "/" + d.Name}
	if d.Recipe == "postgres" {
		u.Scheme = "postgresql"
		u.RawQuery = "sslmode=disable" // the colony encrypts what passes between machines
	}
	host, port, _ := net.SplitHostPort(d.Address) // LocalAddress has made it
	return map[string]string{
		"DATABASE_URL": u.String(),
		"DB_HOST":      host,
		"DB_PORT":      port,
		"DB_NAME":      d.Name,
		"DB_USER":      d.Name,
		"DB_PASSWORD":  d.Password,
	}
}

// CountTables sets TablesCount, if a path from the volume's root is the directory of an application
// with a database.
func CountTables(ctx context.Context, colony registry.Client, dir string) error {
	name := path.Base(dir)
	if !IsAppName(name) || AppDir(name) != dir {
		return nil
	}
	a, err := LoadApp(ctx, colony, name)
	if errors.Is(err, honeyant.NotExist) {
		return nil
	}
	if err != nil || a.Database == nil {
		return err
	}
	_, err = UpdateApp(ctx, colony, name, func(a *App) { a.TablesCount = true })
	return err
}
