// This round loses every machine, and restores from a bucket as the page on disasters says.
// Visitors must read all confirmed data before anything is deployed again.

package systemd_test

import (
	"fmt"
	"strings"

	"github.com/honeyant/honeyant/storage/bucket/buckettest"
)

func (d *deploys) restoreFromFarCopy() {
	keys := fmt.Sprintf("AWS_ACCESS_KEY_ID=%s AWS_SECRET_ACCESS_KEY=%s ", buckettest.Credentials.AccessKey, buckettest.Credentials.SecretKey)
	bucket := fmt.Sprintf("s3://%s/colony --endpoint http://%s", buckettest.Name, d.registry)
	earlier := map[*deployed]int{}
	for _, a := range d.programs {
		earlier[a] = a.live
		d.update(a)
	}
	d.enter(keys + "honeyant store add " + bucket)
	recoveryKey := d.desk().mustType("honeyant store key 2>/dev/null")
	d.makeFarCopy()

	for place := range d.machines {
		if place != d.dead {
			d.cutPower(place)
		}
	}
	d.dead = len(d.machines) - 1 // so the desk is the next one
	d.rent()
	d.desk().write("/root/key.txt", recoveryKey)
	newHost := d.hosts[len(d.hosts)-1]
	d.shell(`ssh ` + newHost + ` 'install /dev/stdin /usr/local/bin/honeyant' <"$(command -v honeyant)"`)
	d.enter(keys + "honeyant backup restore --yes --capacity 4GiB --recovery-key @/root/key.txt --from " + bucket)
	d.enter("honeyant daemon start; honeyant mount /srv/colony")
	d.shell("honeyant up --capacity 4GiB --allow sites,services " + newHost)

	for _, a := range d.programs {
		d.logf("%s:", a.name)
		a.visitDuring(func() {})
		a.expectLive(a.live)
	}
	for _, a := range d.programs {
		d.smoothly(a, "honeyant app rollback "+a.name, earlier[a])
	}
}

// What was replaced before the policy was set gets no far copy.
const onlyThePastIsLeftOut = "not covered: some data that only the trash or a snapshot has\n"

// makeFarCopy returns when the bucket has all that was confirmed.
func (d *deploys) makeFarCopy() {
	d.enter("honeyant policy set /srv/colony far=" + buckettest.Name)
	d.world.await("a whole far copy", func() error {
		said, err := d.desk().typed("honeyant backup now; honeyant status")
		onlyThePast := strings.Contains(said, "0 B to copy") && strings.Contains(said, onlyThePastIsLeftOut)
		if !strings.Contains(said, "is covered (100%)") && !onlyThePast {
			return fmt.Errorf("%s: %w", said, err)
		}
		return nil
	})
	d.enter("honeyant backup now; honeyant backup verify")
}
