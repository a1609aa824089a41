//go:build !demo

package rent

import (
	"github.com/honeyant/honeyant/provision/cloud/digitalocean"
	"github.com/honeyant/honeyant/provision/cloud/lightsail"
)

var (
	openLightsail    = lightsail.Open
	openDigitalOcean = digitalocean.Open
)
