//go:build linux && !desk

// This file lets a database's clients and dump tools work without arguments. No password is on a
// command line. PostgreSQL and MariaDB need none, since they trust their own user at their socket.

package remote

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"strconv"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
)

// logIn keeps no history, since a recipe's user has no home.
func (e *entrance) logIn(ctx context.Context, colony registry.Client, s *spec.Service) (err error) {
	sockets, port := "/run/"+s.Unit(), strconv.Itoa(s.Port)
	var prompt []string
	switch s.Recipe {
	case "postgres":
		e.env["PGHOST"] = sockets
		e.env["PGPORT"] = port
		e.env["PGDATABASE"] = "app"
		e.env["PSQL_HISTORY"] = "/dev/null"
		prompt = []string{"psql"}
	case "mariadb": // a socket in /etc/mysql would override MYSQL_UNIX_PORT
		e.env["MYSQL_HOME"] = sockets
		e.env["MYSQL_HISTFILE"] = "/dev/null"
		e.steps = append(e.steps, `[ -s "$MYSQL_HOME/my.cnf" ] || printf '[client]\nsocket=%s/socket\n' "$MYSQL_HOME" >>"$MYSQL_HOME/my.cnf"`)
		prompt = []string{"mariadb", "app"}
	case "redis":
		e.env["REDISCLI_AUTH"], err = redisPassword(ctx, colony, s)
		e.env["REDISCLI_HISTFILE"] = "/dev/null"
		prompt = []string{"redis-cli", "-p", port}
	}
	if len(e.args) == 0 {
		e.args = prompt
	}
	return err
}

// redisPassword returns the stored password that fits the definition. That is not the latest one
// after a change that was taken back.
func redisPassword(ctx context.Context, colony registry.Client, s *spec.Service) (string, error) {
	stored, err := colony.Get(ctx, spec.PasswordKey(s.Path))
	if err != nil {
		return "", err
	}
	var known struct {
		Latest, Before string
		Earlier        []string
	}
	_ = json.Unmarshal(stored.Value, &known) // then none fits
	for _, password := range append(known.Earlier, known.Latest, known.Before) {
		if fmt.Sprintf("#%x", sha256.Sum256([]byte(password))) == s.Verifier {
			return password, nil
		}
	}
	return "", failure(honeyant.NotExist, "the colony does not know the password of %s; set one with: honeyant service add DIR --recipe redis --password -", s.Path)
}
