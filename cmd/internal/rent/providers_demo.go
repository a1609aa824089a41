//go:build demo

package rent

import (
	"context"
	"errors"

	"github.com/honeyant/honeyant/provision/cloud"
)

// `make demo` leaves out the providers' SDKs, which are slow to compile.
var errDemoBuild = errors.New("this build is only for the demo; run make bin/honeyant")

func openLightsail(context.Context) (cloud.Provider, error) { return nil, errDemoBuild }

func openDigitalOcean(_, _ string) (cloud.Provider, error) { return nil, errDemoBuild }
