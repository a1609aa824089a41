package s3

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	sdk "github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/aws/smithy-go"

	"github.com/honeyant/honeyant/drive/access"
	"github.com/honeyant/honeyant/provision/localcluster"
)

// pair is two gateways of one directory, each on the mount of another machine.
type pair struct {
	a, b    *site
	machine *localcluster.Machine // a's
}

func TestOnTwoMounts(t *testing.T) {
	if testing.Short() {
		t.Skip("needs a colony: make suite NAME=mounts")
	}
	colony := localcluster.Start(t, localcluster.Options{Machines: 2})
	for name, test := range map[string]func(*testing.T, pair){
		"one prefix": shareAPrefix,
		"one key":    shareAKey,
		"download":   downloadOneVersion,
		"full quota": nameTheQuota,
		"settings":   keepSettings,
		"held":       keepSettingsOfHeldDirectories,
		"room":       needNoDoubleRoom,
		"trash":      trashOnlyObjects,
		"expiry":     expireIntoTheTrash,
		"receipt":    trustTheOtherGateway,
		"owner":      writeOnlyAtTheOwner,
	} {
		t.Run(name, func(t *testing.T) {
			colony.T = t
			first, second := colony.Machines[0], colony.Machines[1]
			must(0, os.Mkdir(filepath.Join(first.Mount, name), 0o755))
			test(t, pair{serveDir(t, filepath.Join(first.Mount, name)), serveDir(t, filepath.Join(second.Mount, name)), first})
		})
	}
}

// putInParts returns the code of the first request that fails, or OK.
func (s *site) putInParts(key string, parts ...string) string {
	began, err := s.CreateMultipartUpload(s.Context(), &sdk.CreateMultipartUploadInput{Bucket: bucket, Key: &key})
	if err != nil {
		return code(nil, err)
	}
	var done types.CompletedMultipartUpload
	for i, content := range parts {
		number := new(int32(i + 1))
		part, err := s.UploadPart(s.Context(), &sdk.UploadPartInput{Bucket: bucket, Key: &key, UploadId: began.UploadId, PartNumber: number, Body: strings.NewReader(content)})
		if err != nil {
			return code(nil, err)
		}
		done.Parts = append(done.Parts, types.CompletedPart{PartNumber: number, ETag: part.ETag})
	}
	return code(s.CompleteMultipartUpload(s.Context(), &sdk.CompleteMultipartUploadInput{Bucket: bucket, Key: &key, UploadId: began.UploadId, MultipartUpload: &done}))
}

// putSomehow stores "honey" in one of three ways.
func (s *site) putSomehow(way int, key string) string {
	switch way % 3 {
	case 0:
		return code(s.PutObject(s.Context(), input(key, "honey")))
	case 1:
		return code(s.CopyObject(s.Context(), &sdk.CopyObjectInput{Bucket: bucket, Key: &key, CopySource: new("pot/source")}))
	}
	return s.putInParts(key, "hon", "ey")
}

// race runs four clients, two at each gateway.
func (p pair) race(round func(s *site, client, n int)) {
	p.a.put("source", "honey")
	var all sync.WaitGroup
	for client, s := range []*site{p.a, p.b, p.a, p.b} {
		all.Go(func() {
			for n := range rounds {
				round(s, client, n)
			}
		})
	}
	all.Wait()
}

const rounds = 8

// Each deletion may prune the directories that the others are entering.
func shareAPrefix(t *testing.T, p pair) {
	p.race(func(s *site, client, n int) {
		key := fmt.Sprintf("x/y/%d/%d", n%2, client)
		s.same(s.putSomehow(n+client, key), "OK")
		s.same(s.read(key), "honey")
		s.same(s.signed("DELETE /pot/"+key, ""), "204")
		s.same(s.read(key), "NoSuchKey")
		s.same(s.signed("DELETE /pot/"+key, ""), "204")
		s.same(s.signed("GET /pot?prefix=x/", "")[:3], "200")
		s.same(s.signed("PUT /pot/"+key+"/", ""), "200")
		s.same(s.signed("DELETE /pot/"+key+"/", ""), "204")
	})
	p.a.same(p.a.list("", "", "", 10), "source")
}

func shareAKey(t *testing.T, p pair) {
	p.race(func(s *site, client, n int) {
		s.same(s.putSomehow(n+client, "x/y/key"), "OK")
		if got := s.read("x/y/key"); !slices.Contains([]string{"honey", "NoSuchKey"}, got) {
			t.Errorf("read %q", got)
		}
		s.same(s.signed("GET /pot", "")[:3], "200")
		if (n+client)%2 == 0 {
			s.same(s.signed("DELETE /pot/x/y/key", ""), "204")
		}
	})
}

func downloadOneVersion(t *testing.T, p pair) {
	const size = 64 << 20 // more than the sockets hold
	download := func(meanwhile func()) error {
		p.b.write("big", "")
		must(0, os.Truncate(p.b.path("big"), size))
		must(0, os.Chtimes(p.b.path("big"), time.Time{}, time.Unix(1, 0)))
		out := must(p.a.GetObject(t.Context(), &sdk.GetObjectInput{Bucket: bucket, Key: new("big")}))
		defer out.Body.Close()
		meanwhile()
		_, err := io.Copy(io.Discard, out.Body)
		return err
	}
	p.a.same(code(nil, download(func() { p.b.put("big", "another file") })), "OK")
	p.a.same(code(nil, download(func() { p.b.same(p.b.signed("DELETE /pot/big", ""), "204") })), "OK")
	writeAt := func(s *site, at int64) func() {
		return func() {
			f := must(os.OpenFile(s.path("big"), os.O_WRONLY, 0))
			defer f.Close()
			must(f.WriteAt([]byte("new"), at))
		}
	}
	p.a.same(code(nil, download(writeAt(p.a, size))), "OK")
	p.a.same(code(nil, download(writeAt(p.b, size))), "OK")
	for _, at := range []int64{size - 3, size - 1} { // the second also makes it grow
		if download(writeAt(p.b, at)) == nil {
			t.Error("a download of two versions has succeeded")
		}
	}
}

const mib = 1 << 20

// refusal returns the message of a PUT's error.
func (s *site) refusal(key string, size int) string {
	_, err := s.PutObject(s.Context(), input(key, strings.Repeat("h", size)))
	if e, ok := errors.AsType[smithy.APIError](err); ok {
		return e.ErrorMessage()
	}
	return code(nil, err)
}

func nameTheQuota(t *testing.T, p pair) {
	s := p.a
	for dir, limit := range map[string]string{"": "4MiB", "a/small": "8KiB", "a/large": "1GiB", "a/few": "3files"} {
		must(0, os.MkdirAll(s.path(dir), 0o755))
		p.machine.OK("quota", "set", s.path(dir), limit)
	}
	s.same(s.refusal("a/small/x/y", 9000), "The quota of /pot/a/small has no room for this.")
	s.same(s.refusal("a/few/1/2/3/4/5", 0), "The quota of /pot/a/few has no room for this.")
	// The body never comes: the answer must not wait for it.
	r := s.request("PUT /pot/a/large/x", "")
	body, _ := io.Pipe()
	defer body.Close()
	r.Body, r.ContentLength = body, 5*mib
	resp := must(s.web.Client().Do(s.sign(r)))
	defer resp.Body.Close()
	if text := string(must(io.ReadAll(resp.Body))); !strings.Contains(text, "The quota of /pot has no room") {
		t.Error(text)
	}
}

func keepSettings(t *testing.T, p pair) {
	for _, command := range [][2]string{{"quota", "1MiB"}, {"policy", "copies=1"}, {"policy", "trash=off"}} {
		s := p.b
		s.put("top/otto/heir/a", "")
		p.machine.OK(command[0], "set", p.a.path("top/otto"), command[1])
		for _, key := range []string{"top/otto/heir/a", "top/otto/"} {
			s.same(s.signed("DELETE /pot/"+key, ""), "204")
		}
		s.same(s.signed("DELETE /pot", ""), "InvalidBucketState")
		s.same(command[1]+" "+s.tree(), command[1]+" top top/otto")
		must(0, os.RemoveAll(s.path("top")))
	}
	p.machine.OK("quota", "set", p.a.path(""), "1MiB")
	p.b.same(p.b.signed("DELETE /pot", ""), "InvalidBucketState")
}

// A deletion takes the lease of its key's directory, and the mount then answers by itself.
func keepSettingsOfHeldDirectories(t *testing.T, p pair) {
	s, body := p.b, "<Delete>"
	for name, command := range map[string][2]string{"a": {"quota", "1MiB"}, "b": {"policy", "copies=1"}, "c": {"policy", "trash=off"}, "d": {}} {
		for i := range 10 {
			key := fmt.Sprint(name, "/", i)
			s.put(key, "")
			body += "<Object><Key>" + key + "</Key></Object>"
		}
		if command[0] != "" {
			p.machine.OK(command[0], "set", p.a.path(name), command[1])
		}
	}
	s.same(fmt.Sprint(strings.Count(s.signed("POST /pot?delete", body+"</Delete>"), "<Deleted>")), "40")
	kept := strings.Fields(s.tree())
	slices.Sort(kept)
	s.same(strings.Join(kept, " "), "a b c")
}

// Each case has a quota of its own, since a replaced file counts for some more seconds.
func needNoDoubleRoom(t *testing.T, p pair) {
	half := strings.Repeat("h", mib)
	for name, c := range map[string]struct {
		old  string
		do   func(*site) string
		want string
	}{
		"parts":          {"", func(s *site) string { return s.putInParts("a", half, half) }, "OK"},
		"put over":       {half + half, func(s *site) string { return s.refusal("a", 2*mib+1) }, "OK"},
		"parts over":     {half + half, func(s *site) string { return s.putInParts("a", half, half+"!") }, "OK"},
		"copy over":      {half + half, func(s *site) string { return s.signed("PUT /pot/a", "", ontoItself...)[:3] }, "200"},
		"parts too many": {half + half, func(s *site) string { return s.putInParts("b", half, half) + s.read("b") }, "InsufficientStorageNoSuchKey"},
		"copy to a part": {half + half, func(s *site) string {
			began := must(s.CreateMultipartUpload(t.Context(), &sdk.CreateMultipartUploadInput{Bucket: bucket, Key: new("a")}))
			return s.signed("PUT /pot/a?partNumber=1&uploadId="+*began.UploadId, "", copySource, "pot/a")[:3]
		}, "200"},
	} {
		dir := filepath.Join(p.a.dir, name)
		must(0, os.Mkdir(dir, 0o755))
		s := serveDir(t, dir)
		s.put("a", c.old)
		p.machine.OK("quota", "set", s.path(""), "3MiB")
		s.same(name+": "+c.do(s), name+": "+c.want)
	}
}

func trashOnlyObjects(t *testing.T, p pair) {
	s := p.a
	s.same(s.putInParts("dir/film", "hon", "ey"), "OK")
	s.same(s.signed("PUT /pot/damaged", "honey", "Content-Md5", "AAAAAAAAAAAAAAAAAAAAAA=="), "BadDigest")
	s.same(s.signed("DELETE /pot/dir/film", ""), "204")
	if listed := p.machine.OK("trash", "ls", s.path("")).Out; !strings.Contains(listed, "dir") || strings.Contains(listed, ".honeyant") {
		t.Errorf("the trash has:\n%s", listed)
	}
	p.machine.OK("restore", s.path(""))
	s.same(p.b.read("dir/film"), "honey")
	s.same(s.tree(), access.Uploads+" dir dir/film")
}

func writeOnlyAtTheOwner(t *testing.T, p pair) {
	p.b.put("db/f", "old")
	p.machine.OK("owner", "take", p.a.path("db"))
	for _, line := range []string{"PUT /pot/db/f", "PUT /pot/db/g", "DELETE /pot/db/f"} {
		p.b.same(p.b.signed(line, ""), "AccessDenied")
	}
	p.b.same(p.b.read("db/f"), "old")
	p.a.put("db/f", "new")
	p.a.same(p.a.putInParts("db/g", "parts"), "OK")
	p.b.same(p.b.read("db/f")+p.b.read("db/g"), "newparts")
}
