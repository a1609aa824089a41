// This file has the visitor of TestFrameworks, who loads a page with its scripts.

package systemd_test

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
)

var (
	secretMark   = regexp.MustCompile(`secret-(\d+)-end`)
	scriptSource = regexp.MustCompile(`<script src="([^"]+)"`)
)

// edition is what a release shows: the numbers of its commit and of its secret.
type edition struct{ commit, secret int }

type customer struct {
	*visitor
	site string
	seen []edition // in their order, without repetitions
}

func newCustomer(w *world, name string) *customer {
	c := &customer{visitor: newVisitor(w, ""), site: "https://" + name + "." + domain}
	c.patience = deployPatience
	c.chores = []*chore{{name: "the page of " + name, do: func(int) error {
		e, err := c.load()
		if err == nil {
			c.seen = slices.Compact(append(c.seen, e))
		}
		return err
	}}}
	return c
}

// onlyNumber returns the number that all matches have.
func onlyNumber(pattern *regexp.Regexp, text string) (int, error) {
	var numbers []string
	for _, found := range pattern.FindAllStringSubmatch(text, -1) {
		numbers = slices.Compact(append(numbers, found[1]))
	}
	if len(numbers) != 1 {
		return 0, fmt.Errorf("%s has the numbers %v instead of one", pattern, numbers)
	}
	return strconv.Atoi(numbers[0])
}

func editionOf(text string) (edition, error) {
	commit, commitErr := onlyNumber(releaseMark, text)
	secret, secretErr := onlyNumber(secretMark, text)
	return edition{commit, secret}, errors.Join(commitErr, secretErr)
}

func (c *customer) get(path string) (string, error) {
	return c.browser().ask("GET", c.site+path, "", "")
}

func (c *customer) frontPage() (text string, _ edition, _ error) {
	text, err := c.get("/")
	if err != nil {
		return "", edition{}, err
	}
	e, err := editionOf(text)
	return text, e, err
}

// load forgives the scripts only if the release has changed since it got their page.
func (c *customer) load() (edition, error) {
	page, before, err := c.frontPage()
	if err != nil {
		return before, err
	}
	mismatch := c.checkScripts(page)
	_, after, err := c.frontPage()
	if err != nil || after != before {
		return after, err
	}
	return after, mismatch
}

func (c *customer) checkScripts(page string) error {
	scripts := ""
	for _, source := range scriptSource.FindAllStringSubmatch(page, -1) {
		text, err := c.get(source[1])
		if err != nil {
			return err
		}
		scripts += text
	}
	if !releaseMark.MatchString(scripts) {
		return errors.New("no script has a mark")
	}
	_, err := editionOf(page + scripts)
	return err
}

// await waits for the address record and the certificate.
func (c *customer) await(want edition) {
	c.t.Helper()
	c.world.await("the first answer of "+c.site, func() error {
		_, err := c.get("/")
		return err
	})
	if got, err := c.load(); err != nil || got != want {
		c.t.Fatalf("%s shows %+v instead of %+v: %v", c.site, got, want, err)
	}
	c.seen = []edition{want}
}

// during expects that no request fails, and that the release changes at most once, to this one.
func (c *customer) during(want edition, action func()) {
	c.t.Helper()
	visits := c.chores[0]
	visits.successes, visits.failures = nil, nil
	c.seen = c.seen[len(c.seen)-1:]
	order := slices.Compact([]edition{c.seen[0], want})
	c.begin()
	c.awaitSuccesses()
	action()
	c.awaitSuccesses()
	c.end()
	c.t.Logf("%s: %d visits, at most %.1f s between two", c.site, len(visits.successes), visits.longestGap().Seconds())
	if len(visits.failures) > 0 || !slices.Equal(c.seen, order) {
		c.t.Errorf("%s has shown %+v instead of %+v, and %d visits have failed", c.site, c.seen, order, len(visits.failures))
	}
}

func (c *customer) expect(path, want string) {
	c.t.Helper()
	if _, err := c.browser().ask("GET", c.site+path, "", want); err != nil {
		c.t.Error(err)
	}
}
