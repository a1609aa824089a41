package objects_test

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/storage/bucket/buckettest"
	"github.com/honeyant/honeyant/storage/chunk"
	"github.com/honeyant/honeyant/storage/objects"
)

const packIncarnation = 7

func putPack(t *testing.T, s *objects.Store, lengths ...int) (names []objects.Name, data [][]byte, err error) {
	var refs []honeyant.ChunkRef
	for i, length := range lengths {
		id := honeyant.NewChunkID(packIncarnation, 1, uint64(i))
		data = append(data, make([]byte, length))
		rand.Read(data[i])
		refs = append(refs, honeyant.ChunkRef{ID: id, Sum: chunk.SumOf(id, data[i])})
	}
	generation, err := s.PutPack(t.Context(), refs, func(r honeyant.ChunkRef, p []byte) error {
		copy(p, data[r.ID.Counter()])
		return nil
	})
	for _, r := range refs {
		names = append(names, objects.Name{ID: r.ID, Generation: generation})
	}
	return names, data, err
}

// stranger returns a store that has cached nothing.
func stranger(s3 *buckettest.Server, plain bool) *objects.Store {
	return objects.New(s3.Client(""), objects.Options{Key: make([]byte, 32), Plain: plain})
}

func TestPackMembersNeedOnlyTheirNames(t *testing.T) {
	eachFormat(t, func(t *testing.T, s3 *buckettest.Server, s *objects.Store, plain bool) {
		ctx := t.Context()
		for _, lengths := range [][]int{{1, frame, 2*frame + 1, 100}, slices.Repeat([]int{objects.PackBytes / objects.PackMembers}, objects.PackMembers)} {
			before := s3.Requests()
			names, data, err := putPack(t, s, lengths...)
			if err != nil || s3.Requests() != before+2 {
				t.Fatalf("%d requests, %v", s3.Requests()-before, err)
			}
			if stored, _ := s3.Get(names[0].Key()); bytes.Contains(stored, data[3]) != plain {
				t.Errorf("plain is %t, and the pack is not", plain)
			}
			for _, i := range []int{0, 1, 2, len(names) - 1} {
				for _, fault := range []buckettest.Fault{{}, {Cut: true}, {Flip: true}} {
					s3.FailNext(1, fault)
					from := lengths[i] / 3
					got := make([]byte, lengths[i]-from)
					if err := stranger(s3, plain).ReadAt(ctx, names[i], got, from); err != nil || !bytes.Equal(got, data[i][from:]) {
						t.Errorf("member %d with %+v: %v", i, fault, err)
					}
				}
				sum, err := stranger(s3, plain).Verify(ctx, names[i])
				if err = errors.Join(err, stranger(s3, plain).Check(ctx, names[i])); err != nil || sum != chunk.SumOf(names[i].ID, data[i]) {
					t.Errorf("member %d: %v", i, err)
				}
			}
			if got, err := stranger(s3, plain).Members(ctx, names[0].Object()); !slices.Equal(got, names) {
				t.Errorf("%d members, %v", len(got), err)
			}
			if set, err := s.WholePacks(ctx); err != nil || !set.Has(names[1]) {
				t.Errorf("not listed: %v", err)
			}
			if got, err := s.Incarnation(ctx, 1); got != packIncarnation {
				t.Errorf("incarnation %d, %v", got, err)
			}
			if err := s.Delete(ctx, names[0]); !errors.Is(err, honeyant.Invalid) {
				t.Errorf("deleting one member: %v", err)
			}
			if err := s.Delete(ctx, names[0].Object()); err != nil || !errors.Is(s.Check(ctx, names[1]), honeyant.NotExist) {
				t.Errorf("the pack is still there: %v", err)
			}
		}
	})
}

func TestPackDamageIsDetected(t *testing.T) {
	eachFormat(t, func(t *testing.T, s3 *buckettest.Server, s *objects.Store, plain bool) {
		names, _, _ := putPack(t, s, 1000, 1000)
		others, _, _ := putPack(t, s, 1000, 1000)
		good, _ := s3.Get(names[0].Key())
		other, _ := s3.Get(others[0].Key())
		flipped := func(at int) []byte {
			bad := slices.Clone(good)
			bad[at] ^= 0x80
			return bad
		}
		const first = 70 // behind the index
		size := s.SizeInPack(names[0], 1000) - 20
		swapped := slices.Concat(good[:first], good[first+size:][:size], good[first:][:size], good[first+2*size:])
		for what, stored := range map[string][]byte{"empty": nil, "cut": good[:len(good)-300], "count": flipped(0), "index": flipped(30),
			"data": flipped(1500), "swapped": swapped, "another pack": other} {
			s3.Put(names[0].Key(), stored)
			if _, err := s.Verify(t.Context(), names[1]); !errors.Is(err, honeyant.Corrupt) {
				t.Errorf("%s: %v", what, err)
			}
			if set, _ := s.WholePacks(t.Context()); set.Has(names[1]) != (len(stored) == len(good)) {
				t.Errorf("%s: the listing misjudges the size", what)
			}
		}
	})
}

func TestPackIsRefusedOrReadBack(t *testing.T) {
	eachFormat(t, func(t *testing.T, s3 *buckettest.Server, s *objects.Store, _ bool) {
		for _, lengths := range [][]int{{}, {1, 0}, {objects.PackBytes, 1}, slices.Repeat([]int{1}, objects.PackMembers+1)} {
			if _, _, err := putPack(t, s, lengths...); !errors.Is(err, honeyant.Invalid) {
				t.Errorf("%d members: %v", len(lengths), err)
			}
		}
		for _, fault := range []buckettest.Fault{{Lie: true}, {Flip: true}} {
			s3.Inject(func(string, string) buckettest.Fault { return fault })
			if _, _, err := putPack(t, s, 10, 10); !errors.Is(err, honeyant.Unavailable) {
				t.Errorf("%+v: %v", fault, err)
			}
		}
	})
}

func TestPackMovesWithItsSoundMembers(t *testing.T) {
	eachFormat(t, func(t *testing.T, s3 *buckettest.Server, former *objects.Store, plain bool) {
		names, _, _ := putPack(t, former, 1000, 1000)
		stored, _ := s3.Get(names[0].Key())
		stored[500] ^= 1
		s3.Put(names[0].Key(), stored)
		sound, _, _ := putPack(t, former, 3*frame, 1)
		seen := map[string]bool{"": true}
		s3.Inject(func(_, key string) buckettest.Fault {
			defer func() { seen[key] = true }()
			return buckettest.Fault{Flip: !seen[key]}
		})
		next, nothing := buckettest.New(), func(context.Context) error { return nil }
		s := objects.New(next.Client(""), objects.Options{Key: make([]byte, 32), Plain: plain, Former: former, Moved: nothing})
		if err := s.FinishMove(t.Context(), nothing); err != nil {
			t.Fatal(err)
		}
		for _, n := range append(sound, names[1]) {
			if _, err := stranger(next, plain).Verify(t.Context(), n); err != nil {
				t.Error(err)
			}
		}
	})
}
