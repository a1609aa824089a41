package vfs_test

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/record"
)

// stage writes a temporary file as the gateway does.
func (r *quotaRig) stage(name string, size int) error {
	f, err := r.fs[0].Open(name, os.O_CREATE|os.O_WRONLY)
	r.want(nil, err)
	a, err := r.fs[0].Stat(name)
	r.want(nil, err)
	err = r.v[0].SetXattr(r.t.Context(), &meta.SetXattr{Ino: a.Ino, Name: record.XattrStage, Value: []byte(strconv.Itoa(size)), Replace: true})
	if err != nil {
		r.want(honeyant.NoAttr, err)
	}
	_, err = f.WriteAt(make([]byte, size), 0)
	r.want(nil, f.Close())
	return err
}

func TestReplacingNeedsNoDoubleRoom(t *testing.T) {
	withQuota(t, record.Amount{Bytes: 300_000}, func(r *quotaRig) {
		fs := r.fs[0]
		r.want(nil, r.grow(0, "q/f", 0, 200_000))
		r.want(nil, fs.Mkdir("q/.honeyant-uploads"))
		for range 3 { // the old file, a part and the new file at once
			r.want(nil, r.stage("q/.honeyant-uploads/temp", 200_000))
			r.want(nil, fs.Rename("q/.honeyant-uploads/temp", "q/.honeyant-uploads/1"))
			r.want(nil, r.stage("q/.honeyant-dav-1", 200_000))
			r.want(nil, fs.Rename("q/.honeyant-dav-1", "q/f"))
			r.want(nil, fs.Remove("q/.honeyant-uploads/1"))
		}
		time.Sleep(5 * time.Second)
		r.want(nil, r.stage("q/.honeyant-dav-1", 200_000))
		r.want(honeyant.Quota, fs.Rename("q/.honeyant-dav-1", "q/second"))
		r.want(honeyant.Quota, fs.Link("q/.honeyant-dav-1", "q/second"))
		r.want(nil, r.stage("q/.honeyant-dav-2", 400_000))
		r.want(honeyant.Quota, fs.Rename("q/.honeyant-dav-2", "q/f"))
		r.want(honeyant.Quota, r.stage("q/.honeyant-dav-3", 200_000)) // beyond twice the limit
	})
}

func TestOrdinaryUsersCannotStage(t *testing.T) {
	withQuota(t, record.Amount{Bytes: 300_000}, func(r *quotaRig) {
		r.want(nil, r.grow(0, "q/f", 0, 0))
		a, err := r.fs[0].Stat("q/f")
		r.want(nil, err)
		_, err = r.v[0].SetAttr(t.Context(), &meta.SetAttr{Ino: a.Ino, Valid: meta.SetUID, UID: uint32(os.Geteuid()) + 1})
		r.want(nil, err)
		r.want(honeyant.Quota, r.stage("q/f", 400_000))
	})
}

func TestExtendedAttributesCount(t *testing.T) {
	withQuota(t, record.Amount{Bytes: 100_000}, func(r *quotaRig) {
		r.want(nil, r.grow(0, "q/f", 0, 1))
		a, err := r.fs[0].Stat("q/f")
		r.want(nil, err)
		set := func(n int) error {
			return r.v[0].SetXattr(r.t.Context(), &meta.SetXattr{Ino: a.Ino, Name: fmt.Sprint("user.", n), Value: make([]byte, 60_000)})
		}
		r.want(nil, set(1))
		r.want(nil, set(1))
		err = set(2)
		if r.want(honeyant.Quota, err); err != nil && !strings.Contains(honeyant.Plain(err), "/q: quota exceeded: its limit is 100000 bytes") {
			r.t.Errorf("the error does not name the quota: %s", honeyant.Plain(err))
		}
		r.want(nil, r.v[0].RemoveXattr(r.t.Context(), a.Ino, "user.1"))
		r.want(nil, set(2))
	})
}

func TestADirectoryTellsWhetherItHasSettings(t *testing.T) {
	withQuota(t, record.Amount{Files: 100}, func(r *quotaRig) {
		for name, op := range map[string]func(honeyant.Ino) meta.Op{
			"q/plain": nil,
			"q/quota": func(ino honeyant.Ino) meta.Op {
				return &meta.SetQuota{Volume: honeyant.MainVolume, Ino: ino, Limit: record.Amount{Files: 1}}
			},
			"q/policy": func(ino honeyant.Ino) meta.Op { return &meta.SetPolicy{Volume: honeyant.MainVolume, Ino: ino} },
			"q/trash": func(ino honeyant.Ino) meta.Op {
				return &meta.SetRetention{Volume: honeyant.MainVolume, Ino: ino, Seconds: -1}
			},
		} {
			r.want(nil, r.fs[0].Mkdir(name))
			a, err := r.fs[1].Stat(name)
			r.want(nil, err)
			var want error = honeyant.NoAttr
			if op != nil {
				_, err = r.c.Leader.Direct().Do(r.t.Context(), op(a.Ino))
				r.want(nil, err)
				want = nil
			}
			_, err = r.v[0].GetXattr(r.t.Context(), a.Ino, record.XattrConfigured)
			r.want(want, err)
		}
	})
}
