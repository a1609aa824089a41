package restore

import (
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant/storage/bucket"
	"github.com/honeyant/honeyant/storage/bucket/buckettest"
	"github.com/honeyant/honeyant/test/internal/shown"
)

const (
	withFiles = `
cp programs/honeyant /usr/local/bin
honeyant init --name old; systemctl enable --now honeyant; honeyant mount /srv/colony` + sampleFiles
	sampleFiles = `
cd /srv/colony
mkdir www shop .honeyant
echo key >.honeyant/key
echo secret >www/.env
echo odd >"$(printf -- "-it's @\n\377")"
head -c 300000 /dev/urandom >www/photo
head -c 5000000 /dev/urandom >shop/orders
ln shop/orders shop/again
ln -s orders shop/latest
chown -R 4711:4712 shop
sync ./-* www/.env www/* shop/* .`
	describeFiles = `
cd /srv/colony
find ./-* www shop -printf '%p %M %U %G %n %T@ %l\n' -type f -exec sha256sum {} + | sort`
	joinClient = `
export HONEYANT_DIR=/var/lib/web1
honeyant join 10.0.0.9:7268 --token "$1" --name web1 --listen 10.0.0.9:7269
honeyant serve >web1.log 2>&1 </dev/null &
echo $! >web1.pid
until honeyant mount /srv/web1 2>/dev/null; do kill -0 $!; sleep 0.2; done`
	overwrite = `cd "$1"; shred -n 1 ./-* www/.env www/photo shop/orders; echo pay >www/README; sync www/README`
	stop      = `kill $(cat $1); flock $2/lock true`
)

// The commands of the page undo what was done on a client, and then what was done with all keys.
func TestThePageOnBreakIns(t *testing.T) {
	if os.Getenv(programsEnv) == "" {
		runInNamespaces(t)
		return
	}
	sh := pageShell(t)
	s3 := buckettest.New()
	s3.EnableLock(bucket.Retention{Mode: bucket.Compliance, Days: 1})
	here := strings.NewReplacer("s3://archive", "s3://"+buckettest.Name, "far=archive", "far="+buckettest.Name, "s3.example.com", s3.Listen(t),
		"https://chat.example.com", "http://127.0.0.1:9", " root@10.0.0.2 root@10.0.0.3", "", "remove web1", "remove web1 --yes")
	sh(bare+withFiles, "10.0.0.9")
	want := sh(describeFiles)
	token := regexp.MustCompile(`hat1-\S+`).FindString(follow(t, sh, here, blocksOf(t, "disaster.md")[0]))
	sh(`honeyant snapshot create /srv/colony --name "it's"`) // the schedule's may take an hour
	sh(joinClient, token)
	at := awaitKept(t, "/var/lib/honeyant", time.Time{})
	page := blocksOf(t, "break-in.md", "2027-03-01T18:00", at)
	newColony := slices.IndexFunc(page, func(b shown.Block) bool { return strings.HasPrefix(b.Script(), "make build\n") })

	sh(overwrite, "/srv/web1")
	if out := sh(`! honeyant --dir /var/lib/web1 backup extract / --at now --to taken`); !strings.Contains(out, "a client cannot") {
		t.Error("a client is not told that it cannot extract")
	}
	sh(stop, "web1.pid", "/var/lib/web1")
	follow(t, sh, here, page[:newColony]...)
	sh(`cd /srv/colony; for dir in www shop; do diff -r $dir ".snapshots/it's/$dir"; done`)

	advice := regexp.MustCompile(`(?s)find \.snapshots.*`).FindString(sh(`! honeyant restore "/srv/colony@it's" --yes`))
	sh("cd /srv/colony\n" + advice)
	if got := sh(describeFiles); got != want {
		t.Errorf("after the restore of the root, the colony has\n%s\nand had\n%s", got, want)
	}

	sh(overwrite, "/srv/colony")
	sh(`honeyant backup keep 0 --yes; `+stop, "pid", "/var/lib/honeyant")
	for _, key := range s3.Keys("") {
		if err := s3.Client("").Delete(t.Context(), key); err != nil {
			t.Fatal(err)
		}
	}
	s3.Inject(func(method, key string) buckettest.Fault {
		writes := method != http.MethodGet && method != http.MethodHead
		if writes {
			t.Errorf("%s %s with a key that only reads", method, key)
		}
		return buckettest.Fault{Deny: writes}
	})
	sh(bare, "10.0.0.1")
	follow(t, sh, here, page[newColony:]...)
	if got := sh(describeFiles); got != want {
		t.Errorf("the new colony has\n%s\nand the old one had\n%s", got, want)
	}
	sh(`honeyant store key >new-key.txt; ! cmp key.txt new-key.txt`)
	sh(`test ! -e /srv/colony/.honeyant`)
}
