//go:build !demo

package rent

import (
	"github.com/honeyant/honeyant/vm/digitalocean"
	"github.com/honeyant/honeyant/vm/lightsail"
)

var (
	openLightsail    = lightsail.Open
	openDigitalOcean = digitalocean.Open
)
