package s3

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	sdk "github.com/aws/aws-sdk-go-v2/service/s3"
	"pgregory.net/rapid"
)

// list returns the keys and prefixes of all pages.
func (s *site) list(prefix, delimiter, after string, size int32) string {
	var all []string
	pages := sdk.NewListObjectsV2Paginator(s, &sdk.ListObjectsV2Input{Bucket: bucket, Prefix: &prefix, Delimiter: &delimiter, StartAfter: &after, MaxKeys: &size})
	for pages.HasMorePages() {
		page, first := must(pages.NextPage(s.Context())), len(all)
		for _, o := range page.Contents {
			all = append(all, *o.Key)
		}
		for _, p := range page.CommonPrefixes {
			all = append(all, *p.Prefix)
			slices.Sort(all[first:])
		}
	}
	return strings.Join(all, " ")
}

func TestListsAgreeWithASortedSlice(t *testing.T) {
	s := serve(t)
	s.server.Load().sorter.size = 4 * nameOverhead
	var keys []string
	for _, dir := range []string{"", "a/", "a-/", "a/a/", "a/a-b/", "é/"} { // "-" sorts before "/", "0" after it
		for _, name := range []string{"a-a", "a0", "b", "b-é", "-"} {
			keys = append(keys, dir+name)
			s.write(dir+name, "")
		}
	}
	s.put("a/a/", "")
	keys = append(keys, "a/a/")
	slices.Sort(keys)
	rapid.Check(t, func(t *rapid.T) {
		start := func(label string) string {
			key := []rune(rapid.SampledFrom(keys).Draw(t, label))
			return string(key[:rapid.IntRange(0, len(key)).Draw(t, "length")])
		}
		prefix, after := start("prefix"), start("after")
		delimiter := rapid.SampledFrom([]string{"", "/", "-", "/a"}).Draw(t, "delimiter")
		var want []string
		for _, key := range keys {
			rest, ok := strings.CutPrefix(key, prefix)
			if delimiter != "" {
				key = prefix + strings.SplitAfter(rest, delimiter)[0]
			}
			if ok && key > after && !slices.Contains(want, key) {
				want = append(want, key)
			}
		}
		if got := s.list(prefix, delimiter, after, rapid.Int32Range(1, 9).Draw(t, "size")); got != strings.Join(want, " ") {
			t.Fatalf("got %s, want %s", got, want)
		}
	})
}

func TestPagesShareAScanAndNewListsDoNot(t *testing.T) {
	s := serve(t)
	sorter := s.server.Load().sorter
	sorter.size = 1200 * (nameOverhead + 4)
	var keys []string
	for i := range 2300 {
		keys = append(keys, fmt.Sprintf("%04d", i))
		s.write(keys[i], "")
	}
	s.same(s.list("", "/", "", 500), strings.Join(keys, " "))
	s.same(fmt.Sprint(len(sorter.windows)), "2")
	s.write("2299x", "")
	s.same(s.list("", "/", "2298", 500), "2299 2299x")
}

// HONEYANT_ENTRIES=1000000 go test -v -run ManyEntries ./drive/s3
func TestManyEntriesInBoundedMemory(t *testing.T) {
	n, err := strconv.Atoi(os.Getenv("HONEYANT_ENTRIES"))
	if err != nil {
		t.Skip("set HONEYANT_ENTRIES")
	}
	s := serve(t)
	name := func(i int) string { return fmt.Sprintf("object-%09d", i) }
	for i := range n {
		must(0, syscall.Mknod(s.path(name(i)), syscall.S_IFREG|0o644, 0))
	}
	var before, after syscall.Rusage
	syscall.Getrusage(syscall.RUSAGE_SELF, &before)
	began, seen := time.Now(), 0
	for pages := sdk.NewListObjectsV2Paginator(s, &sdk.ListObjectsV2Input{Bucket: bucket, Delimiter: new("/")}); pages.HasMorePages(); {
		for _, o := range must(pages.NextPage(t.Context())).Contents {
			if *o.Key != name(seen) {
				t.Fatalf("key %d is %s", seen, *o.Key)
			}
			seen++
		}
	}
	syscall.Getrusage(syscall.RUSAGE_SELF, &after)
	cpu := time.Duration(after.Utime.Nano() + after.Stime.Nano() - before.Utime.Nano() - before.Stime.Nano())
	t.Logf("%d keys in %v; with the client %v of processor time, at most %d MiB resident", seen, time.Since(began), cpu, after.Maxrss>>10)
	if seen != n || after.Maxrss>>10 > 128 {
		t.Errorf("want %d keys within 128 MiB", n)
	}
}
