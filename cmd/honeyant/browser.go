//go:build linux && !desk

package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"strconv"
)

// openBrowser opens an address that nobody else may learn in the person's browser; after sudo in
// that of who said sudo. Everybody on a machine can see the arguments of programs, so the browser
// gets a file that only this person can read, and that leads there. It lies in the home directory,
// where browsers in a sandbox find it, and is the caller's to remove.
func openBrowser(url string) (file string, err error) {
	who, err := user.Current()
	words := []string{"xdg-open"}
	if name := os.Getenv("SUDO_USER"); name != "" {
		who, err = user.Lookup(name)
		words = []string{"sudo", "-Hu", name, "xdg-open"}
	}
	if err != nil {
		return "", err
	}
	f, err := os.CreateTemp(who.HomeDir, "honeyant-dashboard-*.html") // of mode 0600
	if err != nil {
		return "", err
	}
	uid, _ := strconv.Atoi(who.Uid)
	gid, _ := strconv.Atoi(who.Gid)
	_, err = fmt.Fprintf(f, `<meta http-equiv="refresh" content="0; url=%s">`, url)
	if err = errors.Join(err, f.Chown(uid, gid), f.Close()); err != nil {
		return f.Name(), err
	}
	c := exec.Command(words[0], append(words[1:], f.Name())...)
	c.Stderr = os.Stderr
	if err := c.Start(); err != nil { // it may run for as long as the browser does
		return f.Name(), fmt.Errorf("%w; open the address by hand, or install xdg-utils", err)
	}
	return f.Name(), nil
}
