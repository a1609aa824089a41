// This file checks a new site's ports before Caddy loads it, since a failed load makes all clients
// reconnect. A new site never changes the protocol of a port that another uses.

package server

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/gateway/graceful"
)

// checkProtocols fails if HTTP and HTTPS meet on a port. Caddy would turn all of it to HTTPS.
func checkProtocols(own *written, sites []colonySite) error {
	var others []string
	if !bytes.Contains(own.text, []byte("tls")) { // else the name does not tell the protocol
		others = own.handwritten()
	}
	for _, a := range own.added {
		others = append(others, a.Site...)
	}
	users := map[int]spec.Site{}
	for _, name := range others {
		if s := (spec.Site{Name: name}); name != sftpName {
			users[s.Port()] = s
		}
	}
	for _, s := range sites {
		port := s.site.Port()
		if other, used := users[port]; used && (other.TLS() != s.site.TLS() || other.SFTP != s.site.SFTP) {
			return &fault{fmt.Sprintf("%s and %s would use port %d with different protocols", other.Name, s.site.Name, port), "Choose another port."}
		}
		users[port] = s.site
	}
	return nil
}

// checkPorts fails if the configuration needs a port that the gateway cannot get.
func (d *Daemon) checkPorts(next *prepared) error {
	held := d.sockets.Addresses()
	for _, address := range listensOf(next) {
		_, port, err := net.SplitHostPort(address)
		samePort := func(own string) bool { return strings.HasSuffix(own, ":"+port) }
		number, numberErr := strconv.ParseUint(port, 10, 16)
		if err != nil || numberErr != nil || slices.ContainsFunc(held, samePort) {
			continue // the load will tell
		}
		ln, err := net.Listen("tcp", address)
		if errors.Is(err, unix.EADDRINUSE) {
			return portTaken(uint16(number))
		}
		if err != nil {
			return err
		}
		if err := ln.Close(); err != nil {
			return err
		}
	}
	return nil
}

// portTaken names only the program: its arguments may hold secrets, and alerts leave the colony.
func portTaken(port uint16) error {
	holders, _ := graceful.Holders(port) // the port is taken in any case
	program := "another program"
	if len(holders) > 0 && holders[0].PID != 0 {
		program, _, _ = strings.Cut(holders[0].Command, " ")
	}
	return &fault{fmt.Sprintf("port %d is taken by %s", port, program), fmt.Sprintf("Stop and disable that program there. This shows it: ss -ltnp sport = %d", port)}
}

// listensOf returns the addresses of a configuration, with the one that Caddy adds for redirects.
func listensOf(next *prepared) (all []string) {
	var parsed struct {
		Apps struct {
			HTTP struct {
				Port    int `json:"http_port"`
				Servers map[string]struct {
					Listen []string        `json:"listen"`
					Auto   json.RawMessage `json:"automatic_https"`
				} `json:"servers"`
			} `json:"http"`
			SFTP struct {
				Listen string `json:"listen"`
			} `json:"honeyant_sftp"`
		} `json:"apps"`
	}
	_ = json.Unmarshal(next.config, &parsed) // Caddy says so better
	add := func(address string) {
		if rest, ok := strings.CutPrefix(address, network+"/"); ok {
			all = append(all, rest)
		}
	}
	add(parsed.Apps.SFTP.Listen)
	redirects := slices.ContainsFunc(next.sites, func(s colonySite) bool { return s.site.TLS() })
	for _, server := range parsed.Apps.HTTP.Servers {
		redirects = redirects && !strings.Contains(string(server.Auto), `"disable`)
		for _, address := range server.Listen {
			add(address)
			redirects = redirects && strings.HasPrefix(address, network+"/:")
		}
	}
	if port := parsed.Apps.HTTP.Port; redirects && port != 0 {
		all = append(all, ":"+strconv.Itoa(port))
	} else if redirects {
		all = append(all, ":80")
	}
	return all
}
