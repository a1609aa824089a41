package s3

import (
	"context"
	"fmt"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rclone/gofakes3"
)

// watching is the context of a request. It calls step whenever the work asks whether to go on.
type watching struct {
	context.Context
	step func() error
}

func (w watching) Err() error { return w.step() }

// deleteMany stores three keys in directories of their own, and deletes them with one request.
func (s *site) deleteMany(step func() error) (answer *httptest.ResponseRecorder) {
	body := "<Delete>"
	for _, key := range []string{"a/1/f", "b/1/f", "c/1/f"} {
		s.put(key, "")
		body += "<Object><Key>" + key + "</Key></Object>"
	}
	synctest.Test(s.T, func(t *testing.T) {
		answer = httptest.NewRecorder()
		r := s.sign(s.request("POST /pot?delete", body+"</Delete>"))
		r.Host = r.URL.Host
		s.server.Load().Serve(answer, r.WithContext(watching{context.Background(), step}))
	})
	return answer
}

func TestASlowDeletionKeepsItsClient(t *testing.T) {
	s := serve(t)
	answer := s.deleteMany(func() error {
		if _, err := os.Stat(s.path("a/1/f")); err != nil {
			time.Sleep(heartbeat)
		}
		return nil
	})
	if !answer.Flushed || strings.Count(answer.Body.String(), "<Deleted>") != 3 {
		t.Errorf("flushed: %t, %q", answer.Flushed, answer.Body)
	}
	s.same(s.tree(), "")
}

func TestAnAbandonedDeletionLeavesNoEmptyPrefix(t *testing.T) {
	s := serve(t)
	s.deleteMany(func() error {
		if _, err := os.Stat(s.path("b/1/f")); err != nil {
			return context.Canceled
		}
		return nil
	})
	s.same(s.tree(), "c c/1 c/1/f")
}

func TestAnAbandonedDeletionOfOneKeyKeepsIt(t *testing.T) {
	s := serve(t)
	s.put("a", "newer")
	r := s.sign(s.request("DELETE /pot/a", ""))
	r.Host = r.URL.Host
	gone := watching{context.Background(), func() error { return context.Canceled }}
	s.server.Load().Serve(httptest.NewRecorder(), r.WithContext(gone))
	s.same(s.tree(), "a")
}

// The directories are pruned side by side, and the last must take their parents along.
func TestADeletionPrunesCommonParents(t *testing.T) {
	s := serve(t)
	body := "<Delete>"
	for i := range 20 {
		key := fmt.Sprintf("files/%d/%d/f", i%3, i)
		s.put(key, "")
		body += "<Object><Key>" + key + "</Key></Object>"
	}
	answer := s.signed("POST /pot?delete", body+"</Delete>")
	s.same(fmt.Sprint(strings.Count(answer, "<Deleted>"), s.tree()), "20")
}

func TestEachBatchKnowsItsOwnDirectory(t *testing.T) {
	var objects []gofakes3.ObjectID
	for _, key := range strings.Fields("f a/f a/1/x/f a/10/x/y/f a/10/x/y/g a-b/c/f b/ ../f") {
		objects = append(objects, gofakes3.ObjectID{Key: key})
	}
	var got []string
	for _, b := range byDirectory(objects) {
		got = append(got, fmt.Sprint(b.dir, " ", b.own, b.keys))
	}
	if text := strings.Join(got, ", "); text != ".. ..[7], . .[0], a-b/c a-b[5], a a[1], a/1/x a/1[2], a/10/x/y a/10[3 4], b b[6]" {
		t.Error(text)
	}
}
