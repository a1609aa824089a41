// This file calls Cloudflare's API directly, because its libdns module hides whether a record is
// proxied, and fails on records that it cannot parse. A new record is proxied if another of its
// name is.

package dnsrecords

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/libdns/libdns"
)

const (
	cloudflareAPI = "https://api.cloudflare.com/client/v4/zones"
	maxReply      = 8 << 20
	automaticTTL  = 1 // the only one that a proxied record can have
)

// cloudflareZones reads each zone once.
type cloudflareZones struct {
	token string
	web   *http.Client
	read  map[string]*cloudflareZone // nil for a name that is no zone
}

type cloudflareZone struct {
	ID      string `json:"id"`
	records []cloudflareRecord
}

type cloudflareRecord struct {
	ID      string `json:"id,omitempty"`
	Name    string `json:"name"`
	Type    string `json:"type"`
	Content string `json:"content"`
	TTL     int    `json:"ttl"`
	Proxied bool   `json:"proxied"`
}

func (r cloudflareRecord) address() (ip netip.Addr) {
	if r.Type == "A" || r.Type == "AAAA" {
		ip, _ = netip.ParseAddr(r.Content) // or it has none
	}
	return ip
}

func (z *cloudflareZone) named(name string) (found []cloudflareRecord) {
	for _, r := range z.records {
		if strings.EqualFold(r.Name, name) {
			found = append(found, r)
		}
	}
	return found
}

func (*cloudflareZones) ttl() time.Duration { return time.Minute } // the least on most plans

// call returns the length of the whole list, if result is a page of one.
func (c *cloudflareZones) call(ctx context.Context, method, path string, body []byte, result any) (total int, _ error) {
	req, err := http.NewRequestWithContext(ctx, method, cloudflareAPI+path, bytes.NewReader(body))
	if err != nil {
		return 0, err
	}
	req.Header.Set("Authorization", "Bearer "+c.token)
	req.Header.Set("Content-Type", "application/json")
	resp, err := c.web.Do(req)
	if err != nil {
		return 0, err
	}
	defer resp.Body.Close()
	reply := struct {
		Result any
		Errors []struct{ Message string }
		Info   struct {
			Total int `json:"total_count"`
		} `json:"result_info"`
	}{Result: result}
	err = json.NewDecoder(io.LimitReader(resp.Body, maxReply)).Decode(&reply)
	switch {
	case len(reply.Errors) > 0:
		return 0, fmt.Errorf("the API answers %d: %s", resp.StatusCode, reply.Errors[0].Message)
	case resp.StatusCode >= http.StatusMultipleChoices:
		return 0, fmt.Errorf("the API answers %s", resp.Status)
	}
	return reply.Info.Total, err
}

func (c *cloudflareZones) check(ctx context.Context, _ ...string) error {
	var zones []cloudflareZone
	_, err := c.call(ctx, http.MethodGet, "", nil, &zones)
	if err == nil && len(zones) == 0 {
		return errors.New("the token gives access to no zone")
	}
	return err
}

func (c *cloudflareZones) lookup(ctx context.Context, name string) (l listing, _ error) {
	for zone := strings.TrimPrefix(name, "*."); strings.Contains(zone, "."); _, zone, _ = strings.Cut(zone, ".") {
		z, err := c.zone(ctx, zone)
		if err != nil {
			return l, err
		}
		if z == nil {
			continue
		}
		l.zone = zone
		for _, r := range z.named(name) {
			if ip := r.address(); ip.IsValid() {
				l.addresses = append(l.addresses, ip)
			}
			l.alias = l.alias || r.Type == "CNAME"
		}
		break
	}
	return l, nil
}

func (c *cloudflareZones) zone(ctx context.Context, name string) (*cloudflareZone, error) {
	if z, known := c.read[name]; known {
		return z, nil
	}
	var found []cloudflareZone
	if _, err := c.call(ctx, http.MethodGet, "?name="+url.QueryEscape(name), nil, &found); err != nil {
		return nil, err
	}
	if len(found) == 0 {
		c.read[name] = nil
		return nil, nil
	}
	z := &found[0]
	for page := 1; ; page++ {
		var some []cloudflareRecord
		total, err := c.call(ctx, http.MethodGet, fmt.Sprintf("/%s/dns_records?per_page=100&page=%d", z.ID, page), nil, &some)
		if err != nil {
			return nil, err
		}
		z.records = append(z.records, some...)
		if len(some) == 0 || total > 0 && len(z.records) >= total {
			c.read[name] = z
			return z, nil
		}
	}
}

// AppendRecords implements libdns.RecordAppender, after a lookup. It goes on after a refusal.
func (c *cloudflareZones) AppendRecords(ctx context.Context, zone string, records []libdns.Record) (_ []libdns.Record, failure error) {
	z := c.read[zone]
	for _, record := range records {
		rr := record.RR()
		r := cloudflareRecord{Name: libdns.AbsoluteName(rr.Name, zone), Type: rr.Type, Content: rr.Data, TTL: int(rr.TTL.Seconds())}
		if slices.ContainsFunc(z.named(r.Name), func(other cloudflareRecord) bool { return other.Proxied }) {
			r.Proxied, r.TTL = true, automaticTTL
		}
		body, _ := json.Marshal(r) // plain fields cannot fail
		_, err := c.call(ctx, http.MethodPost, "/"+z.ID+"/dns_records", body, nil)
		failure = cmp.Or(failure, err)
	}
	return records, failure
}

// DeleteRecords implements libdns.RecordDeleter likewise.
func (c *cloudflareZones) DeleteRecords(ctx context.Context, zone string, records []libdns.Record) (_ []libdns.Record, failure error) {
	z := c.read[zone]
	for _, record := range records {
		for _, r := range z.named(libdns.AbsoluteName(record.RR().Name, zone)) {
			if r.address().String() == record.RR().Data {
				_, err := c.call(ctx, http.MethodDelete, "/"+z.ID+"/dns_records/"+r.ID, nil, nil)
				failure = cmp.Or(failure, err)
			}
		}
	}
	return records, failure
}
