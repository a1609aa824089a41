package roundtrips

import (
	"errors"
	"go/ast"
	"go/types"
	"math"
	"strings"
	"syscall"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/filelock"
)

// The rows are the operations of drive/s3. The gateway needs a kernel, so each row makes the file
// calls of its handler instead. An answer promises that the change is durable, so that takes one
// commit. Cold, a row asks for each name on its path, and for each listing.
var s3Budgets = []budget{
	// operation, calls, alone, cold, beside a reader
	{"GET /", byName(listBuckets), free, ask, free},
	{"PUT bucket", byName(createBucket), commit, ask + commit, commit},
	{"DELETE bucket", byName(deleteBucket), commit, 2*ask + commit, recall + commit},
	{"HEAD bucket", inBucket(nothing), free, ask, free},
	{"GET bucket location", inBucket(nothing), free, ask, free},
	{"GET bucket", inBucket(listKeys), free, 2 * ask, free},
	{"GET bucket versions", inBucket(listKeys), free, 2 * ask, free},

	{"GET bucket acl", inBucket(nothing), free, ask, free},
	{"GET bucket cors", inBucket(getSetting), free, ask, free},
	{"GET bucket lifecycle", inBucket(getSetting), free, ask, free},
	{"GET bucket policy", inBucket(getSetting), free, ask, free},
	{"GET bucket policyStatus", inBucket(getSetting), free, ask, free},
	{"GET bucket tagging", inBucket(getSetting), free, ask, free},
	{"PUT bucket acl", inBucket(putSetting), commit, ask + commit, recall + commit},
	{"PUT bucket cors", inBucket(putSetting), commit, ask + commit, recall + commit},
	{"PUT bucket policy", inBucket(putSetting), commit, ask + commit, recall + commit},
	{"PUT bucket tagging", inBucket(putSetting), commit, ask + commit, recall + commit},
	{"DELETE bucket cors", inBucket(deleteSetting), commit, ask + commit, recall + commit},
	{"DELETE bucket policy", inBucket(deleteSetting), commit, ask + commit, recall + commit},
	{"DELETE bucket tagging", inBucket(deleteSetting), commit, ask + commit, recall + commit},
	// The rules, and then their receipt.
	{"PUT bucket lifecycle", inBucket(putRules), 2 * commit, 3*ask + 2*commit, recall + 2*commit},
	{"DELETE bucket lifecycle", inBucket(deleteRules), 2 * commit, 3*ask + 2*commit, recall + 2*commit},

	{"GET object", inBucket(getObject), download, 2*ask + download, download},
	{"GET object partNumber", inBucket(getObject), download, 2*ask + download, download},
	{"HEAD object", inBucket(headObject), free, 2 * ask, free},
	{"HEAD object partNumber", inBucket(headObject), free, 2 * ask, free},
	{"GET object attributes", inBucket(headObject), free, 2 * ask, free},
	{"GET object acl", inBucket(headObject), free, 2 * ask, free},
	{"GET object tagging", inBucket(headObject), free, 2 * ask, free},
	{"PUT object", inBucket(putObject), upload + commit, 2*ask + upload + commit, recall + upload + commit},
	{"PUT object, copy", inBucket(copyObject), download + upload + commit, 3*ask + download + upload + commit, recall + download + upload + commit},
	{"POST bucket", inBucket(putObject), upload + commit, 2*ask + upload + commit, recall + upload + commit},
	{"DELETE object", inBucket(deleteObject), commit, 2*ask + commit, recall + commit},
	{"POST bucket delete", inBucket(deleteKeys), commit, 2*ask + commit, recall + commit},
	// Lock, change, unlock: another gateway may change the same record.
	{"PUT object acl", inBucket(amendObject), 3 * commit, 2*ask + 3*commit, recall + 3*commit},
	{"PUT object tagging", inBucket(amendObject), 3 * commit, 2*ask + 3*commit, recall + 3*commit},
	{"DELETE object tagging", inBucket(amendObject), 3 * commit, 2*ask + 3*commit, recall + 3*commit},

	{"GET bucket uploads", inBucket(listUploads), free, 5 * ask, free},
	{"GET object uploadId", inBucket(listParts), free, 5 * ask, free},
	{"POST object uploads", inBucket(createUpload), commit, 3*ask + commit, commit},
	{"PUT object partNumber uploadId", inBucket(putPart), upload + commit, 4*ask + upload + commit, upload + commit},
	// The leader shares the extents of each part. The upload goes once the object is durable.
	{"POST object uploadId", inBucket(completeUpload), 4 * commit, 6*ask + 4*commit, recall + 4*commit},
	{"DELETE object uploadId", inBucket(abortUpload), commit, 5*ask + commit, commit},
}

var objects = door{
	budgets: s3Budgets,
	above: map[string]cost{
		// The leader changes the names of a directory that another machine has cached.
		"PUT object: beside a reader":                     upload + 3*commit,
		"PUT object, copy: beside a reader":               upload + 3*commit,
		"POST bucket: beside a reader":                    upload + 3*commit,
		"PUT object partNumber uploadId: beside a reader": recall + upload + 3*commit,
		"PUT object: beside a competitor":                 upload + 3*commit,
		"PUT object, copy: beside a competitor":           upload + 3*commit,
		"POST bucket: beside a competitor":                upload + 3*commit,
		// The directory, its mode and the manifest.
		"POST object uploads: alone":               3 * commit,
		"POST object uploads: cold":                5*ask + 3*commit,
		"POST object uploads: beside a reader":     2*recall + 3*commit,
		"POST object uploads: beside a competitor": 3 * commit,
		// Each key is looked up. Beside a reader, a few removals are not worth a lease.
		"POST bucket delete: cold":                9*ask + commit,
		"POST bucket delete: beside a reader":     4 * commit,
		"POST bucket delete: beside a competitor": 4 * commit,
		// The first removals each wait for a commit.
		"DELETE object uploadId: alone":               4 * commit,
		"DELETE object uploadId: cold":                14*ask + 4*commit,
		"DELETE object uploadId: beside a reader":     2*recall + 4*commit,
		"DELETE object uploadId: beside a competitor": 4 * commit,
		"POST object uploadId: alone":                 12*ask + 8*commit,
		"POST object uploadId: cold":                  24*ask + 9*commit,
		"POST object uploadId: beside a reader":       8*ask + 9*commit,
		"POST object uploadId: beside a competitor":   16*ask + 9*commit,
		"POST object uploadId: with changes pending":  12*ask + 8*commit,
		// No lease covers a directory's policy and trash time.
		"DELETE bucket: cold":            6*ask + 3*verify + commit,
		"DELETE bucket: beside a reader": 2*ask + 3*verify + commit,
	},
	fill: func(p thread, row string) {
		p.mkdirAll("empty")
		p.mkdirAll("bucket/" + uploads)
		p = p.in("bucket")
		p.setXattr(p.stat(".").Ino, setting)
		p.open(plan, newFile).close()
		p.setXattr(p.stat(plan).Ino, receipt)
		p.create("key", smallSize)
		p.setXattr(p.stat("key").Ino, s3Record)
		for _, key := range otherKeys {
			p.object(key)
		}
		if strings.Contains(row, "upload") {
			p.object(manifest)
			for _, name := range partNames {
				p.create(name, largeSize)
				p.setXattr(p.stat(name).Ino, s3Record)
			}
		}
	},
	read: func(p thread) func() {
		listBuckets(p)
		inBucket(listKeys)(p)()
		inBucket(getObject)(p)()
		return func() {}
	},
	change: func(p thread) { p.in("bucket").changeBeside("key") },
}

func TestS3Budgets(t *testing.T) { objects.check(t) }

func TestEveryS3OperationHasABudget(t *testing.T) {
	var operations []string
	inspect(t, "../../drive/s3/*.go", func(n ast.Node) {
		v, ok := n.(*ast.ValueSpec)
		if !ok || v.Names[0].Name != "operations" {
			return
		}
		for _, entry := range v.Values[0].(*ast.CompositeLit).Elts {
			operations = append(operations, strings.Trim(types.ExprString(entry.(*ast.KeyValueExpr).Key), `"`))
		}
	})
	objects.covers(t, operations)
}

const (
	setting  = s3Record + ".setting"
	receipt  = s3Record + ".receipt"
	uploads  = ".honeyant-uploads"
	plan     = uploads + "/expiry"
	parts    = uploads + "/begun"
	manifest = parts + "/upload.json"
)

var (
	otherKeys = []string{"a", "b", "c", "d"}
	partNames = []string{parts + "/00001", parts + "/00002"}
)

// inBucket opens the bucket first.
func inBucket(handle func(thread)) program {
	return byName(func(p thread) {
		p = p.in("bucket")
		p.getXattr(p.stat(".").Ino, s3Record+".publisher")
		handle(p)
	})
}

func nothing(thread) {}

func listBuckets(p thread) {
	for _, e := range p.list(".") {
		p.stat(e.Name)
	}
}

func createBucket(p thread) {
	p.mkdirAll("new")
	p.syncDir(".")
	p.unset("new", s3Record+".publisher")
}

func deleteBucket(p thread) {
	p.prune("empty")
	p.syncDir(".")
}

func listKeys(p thread) {
	for _, e := range p.list(".") {
		if e.Name != uploads {
			p.getXattr(p.stat(e.Name).Ino, s3Record)
		}
	}
}

func getSetting(p thread) { p.getXattr(p.stat(".").Ino, setting) }

func putSetting(p thread) {
	p.setXattr(p.stat(".").Ino, setting)
	p.syncDir(".")
}

func deleteSetting(p thread) { p.unset(".", setting) }

func (p thread) unset(dir, name string) {
	err := p.v.RemoveXattr(p.ctx, p.stat(dir).Ino, name)
	if !errors.Is(err, honeyant.NoAttr) {
		p.check(err)
	}
	p.syncDir(dir)
}

func putRules(p thread) {
	f := p.open(plan, syscall.O_RDWR)
	putSetting(p)
	p.setXattr(f.Ino(), receipt)
	f.sync()
	f.close()
}

func deleteRules(p thread) {
	deleteSetting(p)
	f := p.open(plan, syscall.O_RDWR)
	p.check(p.v.RemoveXattr(p.ctx, f.Ino(), receipt))
	f.sync()
	f.close()
}

func (p thread) openObject(key string) *file {
	f := p.open(key, syscall.O_RDONLY)
	p.getXattr(f.getAttr(f.Ino()).Ino, s3Record)
	return f
}

func headObject(p thread) { p.openObject("key").close() }

func getObject(p thread) {
	f := p.openObject("key")
	f.pread(0, whole)
	f.close()
}

func putObject(p thread) { p.put("key") }

func copyObject(p thread) {
	from := p.openObject("key")
	p.putFrom("copy", func(f *file) { from.copyTo(f, 0) })
	from.close()
}

func deleteObject(p thread) {
	p.remove("key")
	p.syncDir(".")
}

func deleteKeys(p thread) {
	p.batch(func() {
		for _, key := range otherKeys {
			p.remove(key)
		}
	})
	p.syncDir(".")
}

func amendObject(p thread) {
	locked := p.openObject("key")
	locked.lockWhole()
	f := p.openObject("key")
	p.setXattr(f.Ino(), s3Record)
	f.sync()
	f.close()
	p.check(p.v.Unlock(p.ctx, locked.Ino(), filelock.Lock{Kind: filelock.Flock, Owner: locked.flock, End: math.MaxInt64}))
	locked.close()
}

func listUploads(p thread) {
	p.list(uploads)
	p.read(manifest, whole)
}

func listParts(p thread) {
	p.read(manifest, whole)
	p.list(parts)
	for _, name := range partNames {
		p.openObject(name).close()
	}
}

func createUpload(p thread) {
	p.list(uploads)
	p.mkdirAll(uploads + "/new")
	p.setAttr(uploads+"/new", meta.SetAttr{Valid: meta.SetMode, Mode: 0o700})
	p.syncDir(uploads)
	p.in(uploads+"/new").putFrom("upload.json", func(f *file) { f.pwrite(100) })
}

func putPart(p thread) {
	p.read(manifest, whole)
	p.in(parts).put("00003")
}

func completeUpload(p thread) {
	p.read(manifest, whole)
	p.openObject("key").close()
	for _, name := range partNames {
		p.openObject(name).close()
	}
	p.putFrom("key", func(f *file) {
		off := int64(0)
		for _, name := range partNames {
			part := p.openObject(name)
			off += part.copyTo(f, off)
			part.close()
		}
	})
	p.removeUpload()
}

func abortUpload(p thread) {
	p.read(manifest, whole)
	p.removeUpload()
	p.syncDir(uploads)
}

// removeUpload begins with the manifest.
func (p thread) removeUpload() {
	p.remove(manifest)
	p.walk(parts, p.remove)
}
