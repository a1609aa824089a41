package advice

import (
	"strings"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
)

// bucketDomains maps the domains of endpoints to rows of the price table.
var bucketDomains = map[string]string{
	".amazonaws.com": "ec2/s3-standard", ".backblazeb2.com": "backblaze/b2", ".digitaloceanspaces.com": "digitalocean/spaces",
	".r2.cloudflarestorage.com": "cloudflare/r2", ".vultrobjects.com": "vultr/object",
	".wasabisys.com": "wasabi/hot", ".your-objectstorage.com": "hetzner/object",
}

// BucketAt returns the offer of the provider that serves a location, or nil.
func (t *Table) BucketAt(l honeyant.BucketLocation) *Offer {
	for domain, name := range bucketDomains {
		if o, err := t.Find(name); err == nil && strings.HasSuffix(l.Host(), domain) {
			return &o
		}
	}
	return nil
}

// CheapestBucket returns the offer that holds gb for the least money, or nil.
func (t *Table) CheapestBucket(gb float64) (best *Offer) {
	var least float64
	for _, o := range t.Offers {
		if o.Kind != api.KindBucket || !o.Orderable || !o.ByTheGB() {
			continue
		}
		price, err := t.Rates.Convert(o.BucketCost(gb, monthlyUsage(gb*writtenShare, gb*readShare)).Total, "USD")
		if err == nil && (best == nil || price.Amount < least) {
			best, least = &o, price.Amount
		}
	}
	return best
}

// Assumed shares of the data.
const (
	coldShare    = 0.8  // in the tier
	leastHot     = 0.05 // new and recalled data needs room, even if all is cold now
	writtenShare = 0.1  // written each month
	readShare    = 0.2  // of what is only in the bucket, read each month
)

// monthlyUsage counts the requests for so many GB written and read.
func monthlyUsage(written, read float64) honeyant.BucketUsage {
	chunks := int64(written * 1000 / chunkMB)
	return honeyant.BucketUsage{Writes: chunks, Reads: chunks + int64(read*1000/pieceMB), Downloaded: int64(read * 1e9)}
}

// bucketLayouts are the three ways to use a bucket with the machines of base.
func bucketLayouts(base Colony, b *Bucket) []layout {
	base.Bucket = b
	pinned, mirrored, tiered := base, base, base
	pinned.Way, pinned.Copies = WayBucket, 0
	mirrored.Way, mirrored.Copies = WayMirror, max(1, base.Copies-1)
	tiered.Way = WayTier
	return []layout{{"a bucket behind", pinned}, {"one copy in a bucket", mirrored}, {"cold data in a bucket", tiered}}
}

// onMachines returns the share of the data that the machines store.
func (c *Colony) onMachines() float64 {
	if c.Way == WayTier {
		return max(leastHot, 1-c.data.ColdShare())
	}
	return 1
}

// writesToBucket reports whether writers wait for the bucket.
func (c *Colony) writesToBucket() bool { return c.Way == WayBucket || c.Way == WayMirror }

func (o *Outcome) waitsForBucket() bool { return (&Colony{Way: o.Way}).writesToBucket() }

func (c *Colony) usesBucket() bool { return c.writesToBucket() || c.Way == WayTier }

// bucketUse returns what a layout stores in its bucket, and the usage of a month.
func (c *Colony) bucketUse() (gb float64, usage honeyant.BucketUsage) {
	if gb = c.StoredGB; c.Way == WayTier {
		gb *= c.data.ColdShare()
	}
	if c.Way == WayMirror {
		return gb, monthlyUsage(gb*writtenShare, 0)
	}
	usage = monthlyUsage(gb*writtenShare, gb*readShare*(1-c.data.bucketHitRate()))
	usage.Downloaded += int64(gb * writtenShare * 1e9) // the only copy is read back
	return gb, usage
}

// bucketCost returns the bucket's monthly cost and explains it.
func (o *Outcome) bucketCost(c *Colony) Money {
	gb, usage := c.bucketUse()
	o.BucketPlan, o.Bucket = c.Bucket.Offer.Name(), new(c.Bucket.Offer.BucketCost(gb, usage))
	o.say("%s: %.0f GB stored, %.0f GB uploaded and %.0f GB downloaded a month: %s", c.Bucket.Offer.Name(), gb, gb*writtenShare, float64(usage.Downloaded)/1e9, o.Bucket)
	return o.Bucket.Total
}
