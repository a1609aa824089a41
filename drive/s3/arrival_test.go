package s3

import (
	"os"
	"strings"
	"testing"
	"time"
)

// backdate gives files the mtime that cp -p might bring along.
func (s *site) backdate(keys ...string) {
	for _, key := range keys {
		must(0, os.Chtimes(s.path(key), time.Time{}, time.Now().AddDate(-1, 0, 0)))
	}
}

func TestDaysCountFromTheArrival(t *testing.T) {
	s := serve(t)
	early := time.Now().Add(29 * day)
	s.put("folder/", "")
	s.write("photo", "old")
	s.backdate("folder", "photo")
	s.putRules(expiring("", 30))
	told := must(time.Parse(time.RFC1123, strings.Split(*s.head("photo").Expiration, `"`)[1]))
	if told.Before(early) {
		t.Errorf("the photo is said to expire at %s", told)
	}
	s.sweepAt(early, nil)
	s.same(noPlan.Replace(s.tree()), "folder photo")
	s.sweepAt(told, nil)
	s.same(noPlan.Replace(s.tree()), "")
}

func TestAnOldFileThatArrivesDuringTheSweepStays(t *testing.T) {
	s := serve(t)
	s.putOld("a")
	s.putRules(expiring("", 3))
	s.sweepAt(third, func(key string) {
		s.write("next", "new")
		s.age("next")
		must(0, os.Rename(s.path("next"), s.path(key)))
	})
	s.same(s.read("a"), "new")
}
