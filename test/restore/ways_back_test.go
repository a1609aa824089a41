package restore

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/storage/bucket"
	"github.com/honeyant/honeyant/storage/bucket/buckettest"
)

// The page's first blocks undo accidents, and the last is a drill.
func TestThePageOnWaysBack(t *testing.T) {
	if os.Getenv(programsEnv) == "" {
		runInNamespaces(t)
		return
	}
	blocks := blocksOf(t, "ways-back.md")
	if len(blocks) != 4 {
		t.Fatalf("the page has %d blocks of commands, and this test knows 4", len(blocks))
	}
	undelete, unwrite, fetch, drill := blocks[0], blocks[1], blocks[2], blocks[3]
	sh := pageShell(t)
	s3 := buckettest.New()
	s3.EnableLock(bucket.Retention{Mode: bucket.Compliance, Days: 1})
	here := strings.NewReplacer("s3://archive", "s3://"+buckettest.Name, "far=archive", "far="+buckettest.Name,
		"s3.example.com", s3.Listen(t), "https://chat.example.com", "http://127.0.0.1:9")
	sh(bare, "10.0.0.1")
	sh("make build; bin/honeyant up root@10.0.0.1")
	sh(sampleFiles)
	sh(`cp -a /srv/colony/www /srv/colony/shop .`)
	sh(`honeyant snapshot schedule | grep nightly`)
	follow(t, sh, here, blocksOf(t, "disaster.md")[0])
	sh(`honeyant snapshot create /srv/colony --name before`) // there is no yesterday yet
	at := awaitKept(t, "/var/lib/honeyant", time.Time{})

	sh(`rm -r /srv/colony/www; sync /srv/colony`)
	follow(t, sh, here, undelete)
	sh(`diff -r www /srv/colony/www`)

	const damage = `shred -n 1 /srv/colony/shop/orders; ! cmp -s shop/orders /srv/colony/shop/orders`
	sh(damage)
	follow(t, sh, strings.NewReplacer("yesterday", "before"), unwrite)
	sh(`cmp shop/orders /srv/colony/shop/orders`)

	sh(damage)
	follow(t, sh, strings.NewReplacer("yesterday", at), fetch)
	sh(`diff -r shop /srv/colony/shop.old`)

	sh(`honeyant backup now`)
	follow(t, sh, here, drill)
}
