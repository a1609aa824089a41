// These tests type the pages on buckets and backups on one machine, beside an imitation of S3. Each
// command must succeed and print what its page shows.

package restore

import (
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

// blocksOf returns the blocks of a page, with pairs of words replaced.
func blocksOf(t *testing.T, page string, replace ...string) []shown.Block {
	t.Helper()
	text, err := os.ReadFile("../../doc/guides/" + page)
	if err != nil {
		t.Fatal(err)
	}
	return shown.Blocks(strings.NewReplacer(replace...).Replace(string(text)))
}

// runsOf is the same for the blocks that show output. There must be so many.
func runsOf(t *testing.T, page string, count int) []shown.Block {
	t.Helper()
	blocks := slices.DeleteFunc(blocksOf(t, page), func(b shown.Block) bool { return len(shown.Runs(string(b))) == 0 })
	if len(blocks) != count {
		t.Fatalf("%s has %d blocks with output, and the test knows %d", page, len(blocks), count)
	}
	return blocks
}

// The imitation has one bucket, and its address has no name.
var (
	imitation = regexp.MustCompile(`http://127\.0\.0\.1:\d+`)
	asOnPages = regexp.MustCompile(`\b` + buckettest.Name + `\b`)
)

// follow types blocks in the words of here, compares the output, and returns it.
func follow(t *testing.T, sh func(string, ...string) string, here *strings.Replacer, blocks ...shown.Block) (said string) {
	t.Helper()
	for _, block := range blocks {
		for _, r := range block.Runs() {
			printed := sh(here.Replace(r.Command))
			said += printed
			printed = asOnPages.ReplaceAllString(imitation.ReplaceAllString(printed, "https://s3.example.com"), "archive")
			if piece := r.Missing(printed); piece != "" {
				t.Errorf("%s does not print %q, but:\n%s", r.Command, piece, printed)
			}
		}
	}
	return said
}

func TestThePageOnBuckets(t *testing.T) {
	if os.Getenv(programsEnv) == "" {
		runInNamespaces(t)
		return
	}
	sh, s3 := pageShell(t), buckettest.New()
	s3.Put("2025/bee.jpg", []byte("bee"))
	s3.Put("2025/hive.jpg", []byte("hive"))
	here := strings.NewReplacer("archive", buckettest.Name, "s3.example.com", s3.Listen(t))
	sh(bare+withFiles, "10.0.0.1")
	follow(t, sh, here, runsOf(t, "buckets.md", 2)...)
	sh(`test -s key.txt; grep -qx bee /srv/colony/old-photos/bee.jpg`)
}

// The page's restore gets the files out of a bucket in which every object was deleted.
func TestThePageOnObjectLock(t *testing.T) {
	if os.Getenv(programsEnv) == "" {
		runInNamespaces(t)
		return
	}
	sh, s3, page := pageShell(t), buckettest.New(), runsOf(t, "object-lock.md", 2)
	s3.EnableLock(bucket.Retention{Mode: bucket.Compliance, Days: 1})
	words := []string{"archive", buckettest.Name, "--region eu-central-1", "--endpoint " + s3.Listen(t)}
	sh(bare+withFiles, "10.0.0.9")
	want := sh(describeFiles)
	follow(t, sh, strings.NewReplacer(words...), page[0])
	at := awaitKept(t, "/var/lib/honeyant", time.Time{})

	sh(stop, "pid", "/var/lib/honeyant")
	for _, key := range s3.Keys("") {
		if err := s3.Client("").Delete(t.Context(), key); err != nil {
			t.Fatal(err)
		}
	}
	sh(bare+"cp programs/honeyant /usr/local/bin", "10.0.0.1")
	follow(t, sh, strings.NewReplacer(append(words, "'2027-03-01 18:00'", at+" --yes")...), page[1])
	sh("systemctl enable --now honeyant; honeyant mount /srv/colony")
	if got := sh(describeFiles); got != want {
		t.Errorf("the restored colony has\n%s\nand the old one had\n%s", got, want)
	}
}
