//go:build linux && !desk

package bench

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"time"
)

// metadataBase is where every cloud of the table answers; link-local, so it never leaves the
// machine's host.
const metadataBase = "http://169.254.169.254"

// metadataWait bounds each question to the metadata service.
const metadataWait = 700 * time.Millisecond

// ReadCloud tells only in which cloud this machine is, with its plan and region if that tells them.
func ReadCloud(ctx context.Context) Host {
	var h Host
	h.readVirtualisation()
	h.AskPlan(ctx)
	return h
}

// AskPlan asks the metadata service of h.Cloud for the plan and the region, and fills
// them in. Nothing is asked when the firmware names no cloud that we know, and nothing
// fails: the plan then stays empty and can be given by hand.
func (h *Host) AskPlan(ctx context.Context) { h.askPlan(ctx, metadataBase) }

func (h *Host) askPlan(ctx context.Context, at string) {
	get := func(path string, header ...string) string { return ask(ctx, http.MethodGet, at+path, header...) }
	switch h.Cloud {
	case "aws":
		// IMDSv2:
		// https://docs.aws.amazon.com/AWSEC2/latest/UserGuide/configuring-instance-metadata-service.html
		token := ask(ctx, http.MethodPut, at+"/latest/api/token", "X-aws-ec2-metadata-token-ttl-seconds", "60")
		h.Plan = get("/latest/meta-data/instance-type", "X-aws-ec2-metadata-token", token)
		h.Region = get("/latest/meta-data/placement/region", "X-aws-ec2-metadata-token", token)
	case "gcp":
		h.Plan = afterSlash(get("/computeMetadata/v1/instance/machine-type", "Metadata-Flavor", "Google"))
		h.Region = afterSlash(get("/computeMetadata/v1/instance/zone", "Metadata-Flavor", "Google"))
	case "azure":
		var v struct{ VMSize, Location string }
		if json.Unmarshal([]byte(get("/metadata/instance/compute?api-version=2021-02-01", "Metadata", "true")), &v) == nil {
			h.Plan, h.Region = v.VMSize, v.Location
		}
	case "hetzner":
		// The service does not tell the plan.
		h.Region = get("/hetzner/v1/metadata/region")
	case "digitalocean":
		h.Region = get("/metadata/v1/region")
	case "vultr":
		var v struct {
			Region struct{ RegionCode string }
		}
		if json.Unmarshal([]byte(get("/v1.json")), &v) == nil {
			h.Region = v.Region.RegionCode
		}
	}
}

func afterSlash(s string) string { return s[strings.LastIndexByte(s, '/')+1:] }

// ask returns the body of a 200 answer in at most 64 KiB, "" otherwise.
func ask(ctx context.Context, method, url string, header ...string) string {
	ctx, cancel := context.WithTimeout(ctx, metadataWait)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, method, url, nil)
	if err != nil {
		return ""
	}
	for i := 0; i+1 < len(header); i += 2 {
		req.Header.Set(header[i], header[i+1])
	}
	// No proxy: the service is on this very host.
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	resp, err := client.Do(req)
	if err != nil {
		return ""
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(resp.Body, 64<<10))
	if err != nil || resp.StatusCode != http.StatusOK {
		return ""
	}
	return strings.TrimSpace(string(body))
}
