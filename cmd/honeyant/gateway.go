//go:build linux && !desk

package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/honeyant/honeyant/cmd/internal/command"
)

// gatewayProgram is a program of its own, so that a fault of the proxy never touches storage and
// machines that only store do not carry it.
const gatewayProgram = "honeyant-gateway"

func newGateway(o *options) *cobra.Command {
	return &cobra.Command{
		Use: "gateway ...", Short: "Run the HTTPS gateway", DisableFlagParsing: true,
		Long:    "Runs " + gatewayProgram + ", from the directory of this program or else from $PATH.",
		Example: "  honeyant gateway add --site example.org --root /www\n  honeyant gateway ps",
		RunE: func(_ *cobra.Command, args []string) error {
			path, err := ownGateway()
			if err != nil {
				return err
			}
			if o.json { // said before the word gateway
				args = append([]string{"--json"}, args...)
			}
			environ := append(os.Environ(), "HONEYANT_GATEWAY_AS=honeyant gateway")
			return fmt.Errorf("running %s: %w", path, syscall.Exec(path, append([]string{path}, args...), environ))
		},
	}
}

// ownGateway returns the gateway's program that belongs to this one.
func ownGateway() (string, error) {
	self, err := os.Executable()
	if err != nil {
		return "", err
	}
	return findGateway(filepath.Dir(self))
}

// findGateway also looks in $PATH: `up` installs into /usr/local/bin, and a package into /usr/bin.
func findGateway(beside string) (string, error) {
	path := filepath.Join(beside, gatewayProgram)
	if _, err := os.Stat(path); !errors.Is(err, os.ErrNotExist) {
		return path, nil
	}
	if found, err := exec.LookPath(gatewayProgram); err == nil {
		return found, nil
	}
	return "", command.Usagef("%s is missing: run `honeyant up` again with --gateway, install the package %s, or run `make build` in the source tree", path, gatewayProgram)
}
