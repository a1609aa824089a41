package rent

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/cmd/internal/command"
	"github.com/honeyant/honeyant/internal/parse/saved"
	"github.com/honeyant/honeyant/provision/cloud"
)

const noAccount = "no credentials found: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY (Lightsail), or DIGITALOCEAN_ACCESS_TOKEN"

// accounts opens the provider named, or all for which there are credentials.
func accounts(ctx context.Context, only string) (all []cloud.Provider, err error) {
	if !slices.Contains([]string{"", "lightsail", "digitalocean"}, only) {
		return nil, command.Usagef("--provider must be lightsail or digitalocean, not %q", only)
	}
	if only == "lightsail" || only == "" && knowsAWS() {
		p, err := openLightsail(ctx)
		if err != nil {
			return nil, err
		}
		all = append(all, p)
	}
	token, err := digitalOceanToken()
	if err != nil && only != "lightsail" { // or the other account would be chosen without a word
		return nil, command.Usage(err)
	}
	if only == "digitalocean" || only == "" && token != "" {
		if token == "" {
			return nil, command.Usagef("there is no token for DigitalOcean: set DIGITALOCEAN_ACCESS_TOKEN, or run `doctl auth init`")
		}
		p, err := openDigitalOcean(token, os.Getenv("DIGITALOCEAN_API_URL"))
		if err != nil {
			return nil, err
		}
		all = append(all, p)
	}
	if len(all) == 0 {
		return nil, command.Usagef("%s", noAccount)
	}
	return all, nil
}

// account returns the one provider to rent from.
func account(ctx context.Context, only string) (cloud.Provider, error) {
	all, err := accounts(ctx, only)
	if err != nil {
		return nil, err
	}
	if len(all) > 1 {
		return nil, command.Usagef("choose --provider %s or %s: there are credentials for both", all[0].Name(), all[1].Name())
	}
	return all[0], nil
}

// knowsAWS reports whether a person has set AWS up here. Asking the library would ask the network
// too.
func knowsAWS() bool {
	for _, name := range []string{"AWS_ACCESS_KEY_ID", "AWS_PROFILE", "AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", "AWS_CONTAINER_CREDENTIALS_FULL_URI", "AWS_SHARED_CREDENTIALS_FILE"} {
		if os.Getenv(name) != "" {
			return true
		}
	}
	home, err := os.UserHomeDir()
	return err == nil && (exists(home+"/.aws/credentials") || exists(home+"/.aws/config"))
}

func digitalOceanToken() (string, error) {
	for _, name := range []string{"DIGITALOCEAN_ACCESS_TOKEN", "DIGITALOCEAN_TOKEN"} {
		if token := saved.Env(name); token != "" {
			return token, nil
		}
	}
	dir, err := os.UserConfigDir()
	if err != nil {
		return "", nil
	}
	file := filepath.Join(dir, "doctl", "config.yaml")
	data, _ := os.ReadFile(file) // few people have one
	text, err := saved.Text(data)
	if err != nil {
		return "", fmt.Errorf("%s: %w", file, err)
	}
	return doctlToken(text), nil
}

// doctlToken returns the token that doctl uses: that of the context that `doctl auth switch` has
// chosen.
func doctlToken(text string) string {
	values, above := map[string]string{}, ""
	for line := range strings.Lines(text) {
		name, value, ok := strings.Cut(strings.TrimSpace(line), ":")
		if !ok || strings.HasPrefix(name, "#") {
			continue
		}
		value = strings.Trim(strings.TrimSpace(value), `"'`)
		if line[0] != ' ' {
			above = name
			values[name] = value
			continue
		}
		values[above+"/"+strings.Trim(name, `"'`)] = value
	}
	if chosen := values["context"]; chosen != "" && chosen != "default" {
		return values["auth-contexts/"+chosen]
	}
	return values["access-token"]
}

// rented is every machine of these accounts. What could not be asked is told on stderr; nothing at
// all is an error.
func rented(ctx context.Context, providers []cloud.Provider) (all []cloud.VM, err error) {
	var faults []error
	for _, p := range providers {
		list, err := p.List(ctx)
		all = append(all, list...)
		if err != nil {
			faults = append(faults, err)
		}
	}
	if err := errors.Join(faults...); err != nil {
		if len(all) == 0 {
			return nil, err
		}
		fmt.Fprintln(os.Stderr, "honeyant: the list is incomplete:", honeyant.Plain(err))
	}
	return all, nil
}
