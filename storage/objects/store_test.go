package objects_test

import (
	"bytes"
	"crypto/rand"
	"errors"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/storage/bucket/buckettest"
	"github.com/honeyant/honeyant/storage/chunk"
	"github.com/honeyant/honeyant/storage/objects"
)

const frame = honeyant.FrameSize

func eachFormat(t *testing.T, test func(*testing.T, *buckettest.Server, *objects.Store, bool)) {
	for _, plain := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			s3 := buckettest.New()
			test(t, s3, objects.New(s3.Client(""), objects.Options{Key: make([]byte, 32), Plain: plain}), plain)
		})
	}
}

func put(t *testing.T, s *objects.Store, length int, readBack bool) (n objects.Name, data []byte, err error) {
	n.ID, data = honeyant.NewChunkID(1, 1, uint64(length)), make([]byte, length)
	rand.Read(data)
	n.Generation, err = s.Put(t.Context(), n.ID, chunk.SumOf(n.ID, data), func(p []byte) error { copy(p, data); return nil }, readBack)
	return n, data, err
}

func TestRanges(t *testing.T) {
	eachFormat(t, func(t *testing.T, s3 *buckettest.Server, s *objects.Store, plain bool) {
		for i, length := range []int{16, frame - 1, frame, frame + 1, honeyant.ChunkSize} {
			n, data, err := put(t, s, length, true)
			if err != nil {
				t.Fatal(err)
			}
			if stored, _ := s3.Get(s3.Keys("")[i]); bytes.Contains(stored, data[:16]) != plain {
				t.Errorf("plain is %t, and the object is not", plain)
			}
			for _, r := range [][2]int{{0, length}, {length - 1, length}, {length / 3, length / 2}} {
				for _, fault := range []buckettest.Fault{{}, {Cut: true}, {Flip: true}} {
					s3.FailNext(1, fault)
					got := make([]byte, r[1]-r[0])
					if err := s.ReadAt(t.Context(), n, got, r[0]); err != nil || !bytes.Equal(got, data[r[0]:r[1]]) {
						t.Errorf("%v of %d with %+v: %v", r, length, fault, err)
					}
				}
			}
		}
	})
}

func TestDamageIsDetected(t *testing.T) {
	eachFormat(t, func(t *testing.T, s3 *buckettest.Server, s *objects.Store, _ bool) {
		n, data, _ := put(t, s, 2*frame, false)
		put(t, s, 3*frame, false)
		keys := s3.Keys("")
		good, _ := s3.Get(keys[0])
		other, _ := s3.Get(keys[1])
		half := len(good) / 2
		for name, stored := range map[string][]byte{"empty": nil, "half": good[:half], "cut": good[:len(good)-1], "zeros": make([]byte, len(good)),
			"swapped frames": slices.Concat(good[half:], good[:half]), "another object": other} {
			s3.Put(keys[0], stored)
			if err := s.ReadAt(t.Context(), n, data, 0); !errors.Is(err, honeyant.Corrupt) {
				t.Errorf("%s: %v", name, err)
			}
		}
		s3.FailNext(1, buckettest.Fault{Deny: true})
		if err := s.ReadAt(t.Context(), n, data, 0); honeyant.KindOf(err) != honeyant.Unavailable {
			t.Errorf("denied: %v", err)
		}
	})
}

func TestFalseAcknowledgements(t *testing.T) {
	eachFormat(t, func(t *testing.T, s3 *buckettest.Server, s *objects.Store, _ bool) {
		for fault, readBack := range map[buckettest.Fault]bool{{Lie: true}: false, {Flip: true}: true} {
			s3.FailNext(100, fault)
			if _, _, err := put(t, s, frame, readBack); honeyant.KindOf(err) != honeyant.Unavailable {
				t.Errorf("%+v: %v", fault, err)
			}
		}
	})
}
