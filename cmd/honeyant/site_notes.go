//go:build linux && !desk

// This file warns where a new site may behave differently than under its earlier web server. It
// refuses nothing.

package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/hosting/forward"
	"github.com/honeyant/honeyant/internal/htaccess"
	"github.com/honeyant/honeyant/internal/shell"
)

// warnOfFiles takes a site with this machine's paths.
func warnOfFiles(ctx context.Context, s spec.Site) {
	if s.Root+s.PHP == "" {
		return
	}
	has := func(name string) bool {
		_, err := os.Stat(filepath.Join(s.Root, name))
		return err == nil
	}
	switch {
	case s.Root != "" && has("index.php"):
		printWarning("--root does not run PHP files. To run them, use --php " + shell.Word(s.Root) + " --replace.")
	case s.SPA && !has("index.html"):
		printWarning("--spa needs index.html in " + s.Root + ", which is missing.")
	case s.NotFound != "" && !has(s.NotFound):
		printWarning("--not-found needs " + filepath.Join(s.Root, s.NotFound) + ", which is missing. Give the page's path in the site, such as 404.html.")
	case s.PHP != "" && s.MaxUpload != 0 && s.UID == 0:
		printWarning("PHP keeps its own limit on uploads, since other sites share its workers. To raise it, see: honeyant help php#uploads")
	}
	for _, line := range htaccess.Warnings(ctx, s.Root+s.PHP) {
		printWarning(line)
	}
}

// warnOfVisitors comes before the change, whose trial it may explain.
func (b siteClient) warnOfVisitors(ctx context.Context, s spec.Site) {
	if len(s.Login) > 0 && !s.TLS() {
		printWarning(s.Name + " is plain HTTP, so visitors cannot log in. Give it a host name, with --internal on a private network.")
	}
	if s.Follow == "" && len(s.To) == 0 {
		return
	}
	services, _ := registry.ListJSON[spec.Service](ctx, b.registry(), registry.Services) // only for a warning
	s, _ = b.stored(s)                                                                   // the change reports that
	for _, one := range services {
		port, same := strings.CutPrefix(s.Follow, one.Path+":")
		if same && one.Port != 0 && port != strconv.Itoa(one.Port) {
			printWarning(fmt.Sprintf("That service was added with the port %d, not %s.", one.Port, port))
		}
		warnOfAccess(s, one, shell.Word(b.mount()+one.Path))
	}
}

// tellWhomToTrust names the address from which an application gets its requests. Until it trusts
// that, it takes all visitors for one, on plain HTTP.
func (b siteClient) tellWhomToTrust(ctx context.Context, s spec.Site) {
	if s.Follow == "" && len(s.To) == 0 {
		return
	}
	const headers = "The visitor's address and scheme are in X-Forwarded-For and X-Forwarded-Proto. "
	advice := "Let the application trust them from the gateways' addresses."
	services, _ := registry.ListJSON[spec.Service](ctx, b.registry(), registry.Services) // the site is added already
	if slices.ContainsFunc(services, func(one spec.Service) bool { return s.Follow == fmt.Sprint(one.Path, ":", one.Port) }) {
		advice = fmt.Sprintf("Let the application trust them from %s, or in a container from its network. Outside containers, Gunicorn and Uvicorn do.", forward.Source)
	}
	command.PrintText(os.Stdout, "", headers+advice+" See: honeyant help site-options#behind-the-gateway")
}

// warnOfAccess names a service that the site cannot reach, or whose callers skip the site's login.
func warnOfAccess(s spec.Site, service spec.Service, dir string) {
	switch {
	case service.Port == 0 || service.Recipe != "":
	case s.DialsPort(spec.PortList{strconv.Itoa(service.Port)}) && !service.Opening().Has(service.Port):
		printWarning(fmt.Sprintf("If --to means the service in %s, its port is closed to other machines. Use --follow %[1]s instead.", dir))
	case len(s.Login) > 0 && strings.HasPrefix(s.Follow, service.Path+":") && service.AdmitsAll():
		printWarning(fmt.Sprintf("The service has %s, so others can skip this login. To end that, give it --open-port=false --allow-from ''",
			strings.Join(service.AccessFlags(""), " ")))
	}
}
