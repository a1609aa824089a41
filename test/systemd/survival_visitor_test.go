// This file has the visitors of TestSurvival. Like browsers, they try the next address only if a
// connection fails, so each address that accepts one must serve the site.

package systemd_test

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/honeyant/honeyant/test/internal/lifetime"
)

const (
	// staticSite is visited at all addresses, as if a person had entered its records.
	staticSite = "static." + domain + ":8000"

	connectPatience = 2 * time.Second
	answerPatience  = 10 * time.Second
	writePace       = 2 * time.Second
)

var errNoConnection = errors.New("no address takes a connection")

// application is a service with a site of the same name, and a visitor who keeps writing.
type application struct {
	name    string
	visitor lifetime.Ledger
}

func (a *application) site() string { return a.name + "." + domain }

func (s *survival) publish(name, flags string) {
	a := &application{name: name}
	s.enter("honeyant site add " + a.site() + " " + flags)
	s.sendVisitor(a)
}

func (s *survival) sendVisitor(a *application) {
	a.visitor.Pace = writePace
	a.visitor.Commit = func(row int) error {
		addresses, err := s.world.lookUp(s.t.Context(), a.site())
		if err != nil {
			return err
		}
		_, err = s.get("https://"+a.site()+"/?"+strconv.Itoa(row), addresses[row%len(addresses)])
		return err
	}
	a.visitor.Resume()
	s.t.Cleanup(a.visitor.Pause)
	s.apps = append(s.apps, a)
}

// withdraw removes the application that was published last.
func (s *survival) withdraw() {
	last := len(s.apps) - 1
	a := s.apps[last]
	a.visitor.Pause()
	s.apps = slices.Delete(s.apps, last, last+1)
	s.enter("honeyant site rm " + a.site() + "; honeyant service rm /srv/colony/" + a.name)
}

func (s *survival) get(url, address string) (string, error) {
	dial := func(ctx context.Context, network, named string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, connectPatience)
		defer cancel()
		_, port, _ := strings.Cut(named, ":")
		conn, err := s.world.dialer.DialContext(ctx, network, address+":"+port)
		if err != nil {
			return nil, errNoConnection
		}
		return conn, nil
	}
	transport := &http.Transport{DialContext: dial, DisableKeepAlives: true, TLSClientConfig: &tls.Config{RootCAs: s.world.roots}}
	client := http.Client{Transport: transport, Timeout: answerPatience}
	answer, err := client.Get(url)
	if err != nil {
		return "", err
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	page, confirmed := strings.CutSuffix(string(body), "confirmed")
	if !confirmed || answer.StatusCode != http.StatusOK {
		return "", fmt.Errorf("%s: %.100q", answer.Status, body)
	}
	return page, err
}

// visit returns the pages of all addresses that take a connection.
func (s *survival) visit(url string, addresses []string) (pages []string, _ error) {
	for _, address := range addresses {
		page, err := s.get(url, address)
		if errors.Is(err, errNoConnection) {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("%s at %s: %w", url, address, err)
		}
		pages = append(pages, page)
	}
	if len(pages) == 0 {
		return nil, fmt.Errorf("%s: %w", url, errNoConnection)
	}
	return pages, nil
}

// served says why a visitor fails, if one does. A page that lacks a confirmed number ends the test.
func (s *survival) served() error {
	for _, a := range s.apps {
		confirmed := a.visitor.Rows()
		addresses, err := s.world.lookUp(s.t.Context(), a.site())
		if err != nil {
			return err
		}
		pages, err := s.visit("https://"+a.site(), addresses)
		if err != nil {
			return err
		}
		for _, page := range pages {
			s.compare(a, confirmed, strings.Fields(page))
		}
	}
	_, err := s.visit("https://"+staticSite, s.hosts)
	return err
}

func (s *survival) compare(a *application, confirmed []int, listed []string) {
	for _, row := range confirmed {
		if !slices.Contains(listed, strconv.Itoa(row)) {
			s.t.Fatalf("%s runs without its data: it has confirmed %v, and lists %v", a.name, confirmed, listed)
		}
	}
}

// awaitWrites waits until each application has confirmed another number.
func (s *survival) awaitWrites() {
	before := map[*application]int{}
	for _, a := range s.apps {
		before[a] = len(a.visitor.Rows())
	}
	for _, a := range s.apps {
		s.desk().until(stepLimit, "a write to "+a.name, func() bool { return len(a.visitor.Rows()) > before[a] })
	}
}
