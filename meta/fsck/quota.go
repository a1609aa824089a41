package fsck

import (
	"encoding/binary"
	"fmt"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta/record"
)

// countQuota adds an inode to the usage of its quota.
func (c *checker) countQuota(i *record.Inode) {
	if i.Attr.Quota != 0 {
		sum := c.quotas[i.Attr.Quota]
		sum.Add(i.Charge(), 1)
		c.quotas[i.Attr.Quota] = sum
	}
	var q record.Quota
	if i.QuotaRoot && (!c.db.load(record.QuotaKey(c.v, i.Attr.Quota), q.Fields) || q.Dir != i.Attr.Ino) {
		c.fault(record.InoString(i.Attr.Ino), "carries quota %d, which is missing or belongs elsewhere", i.Attr.Quota)
	}
}

// compareQuotas compares the usage of each quota with its inodes and nested quotas.
func (c *checker) compareQuotas() {
	said := map[honeyant.QuotaID]record.Charge{}
	c.table(record.TabQuota, 4, func(rest, value []byte) {
		id := honeyant.QuotaID(binary.BigEndian.Uint32(rest))
		var q record.Quota
		if !c.decode(fmt.Sprintf("quota %d", id), value, q.Fields) {
			return
		}
		if said[id] = q.Used; q.Parent != 0 {
			sum := c.quotas[q.Parent]
			sum.Add(q.Used, 1)
			c.quotas[q.Parent] = sum
		}
	})
	for id, counted := range c.quotas {
		if said[id] != counted {
			c.fault(fmt.Sprintf("quota %d", id), "says %+v, counted %+v", said[id], counted)
		}
		delete(said, id)
	}
	for id := range said {
		c.fault(fmt.Sprintf("quota %d", id), "counts no inode")
	}
}
