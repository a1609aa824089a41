package deploy

import (
	"testing"

	"github.com/honeyant/honeyant/hosting/source"
)

func TestUploadsThatAreDeletedLocallyNeedADecision(t *testing.T) {
	const first = "index.php=1 up/2025/01/a.jpg=a notes/seed.json=1 notes/old.php=1 img/a.png=a img/b.png=b"
	play(t, func(r *rig) {
		r.deploy(first, php)
		r.write(r.Mount+"/apps/shop", "up/2025/02/b.jpg=b notes/page=1 img/__pycache__/a=1 own.log=1")

		const tidied = "index.php=2 img/a.png=a"
		r.refuses(tidied, again, "--data notes --data up.")
		r.says("up/2025/01/a.jpg", "notes/seed.json", "!old.php", "!b.png")
		r.runs(1, first)

		r.deploy(tidied, source.Request{Data: []string{"up"}, Code: []string{"notes"}})
		r.runs(2, "up/2025/01/a.jpg=a up/2025/02/b.jpg=b notes/page=1 notes/seed.json= notes/old.php= img/b.png=")
	})
}

func TestCachesAndLogsStopNoDeploy(t *testing.T) {
	play(t, func(r *rig) {
		r.deploy("index.php=1 img/a.png=a img/b.png=b var/cache/seed.json=1 up/.keep=1", php)
		r.write(r.Mount+"/apps/shop", "img/cache/a.png=small img/error_log=1 img/resize.LOG=1 var/cache/page=1 up/c.jpg=c")

		r.deploy("index.php=2 img/a.png=a", again)
		r.runs(2, "img/b.png= var/cache/seed.json= up/.keep= img/cache/a.png=small var/cache/page=1 up/c.jpg=c")
	})
}

func TestRenderedPagesAreNoUploads(t *testing.T) {
	play(t, func(r *rig) {
		r.deploy("index.php=1 web/.next/BUILD_ID=1 web/.next/server/app/index.rsc=1", php)
		r.write(r.Mount+"/apps/shop", "web/.next/server/app/post.rsc=1")

		r.deploy("index.php=1 web/.next/BUILD_ID=2 web/.next/server/app/index.rsc=2", again)
		r.runs(2, "web/.next/server/app/index.rsc=2 web/.next/server/app/post.rsc=")
	})
}
