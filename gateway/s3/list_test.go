package s3

import (
	"fmt"
	"slices"
	"strings"
	"testing"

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
