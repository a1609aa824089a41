package setting

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/limit"
	"github.com/honeyant/honeyant/meta"
)

// store holds one setting.
type store struct {
	value []byte
	puts  int
}

func (s *store) Do(_ context.Context, op meta.Op) (meta.Reply, error) {
	put, ok := op.(*meta.PutSetting)
	if !ok {
		return &meta.SettingReply{Value: bytes.Clone(s.value)}, nil
	}
	s.puts++
	if put.Compare && !bytes.Equal(put.Expect, s.value) {
		return nil, honeyant.E("put", honeyant.Conflict, put.Name, nil)
	}
	s.value = put.Value
	return &meta.Done{}, nil
}

func TestUpdateKeepsAConcurrentChange(t *testing.T) {
	s := &store{}
	err := UpdateJSON(t.Context(), s, "list", func(list *[]int) {
		if s.puts == 0 {
			s.value = []byte("[1]")
		}
		*list = append(*list, 2)
	})
	got, loadErr := LoadJSON[[]int](t.Context(), s, "list")
	if err != nil || loadErr != nil || !slices.Equal(got, []int{1, 2}) {
		t.Errorf("%v, %v, %v", got, err, loadErr)
	}
}

func TestUpdateWritesOnlyAValidChange(t *testing.T) {
	for name, c := range map[string]struct {
		value     []byte
		err, want error
		puts      int
	}{
		"unchanged":             {value: []byte("old")},
		"removed":               {puts: 1},
		"largest":               {value: make([]byte, limit.MaxSetting), puts: 1},
		"too large":             {value: make([]byte, limit.MaxSetting+1), want: ErrFull},
		"the edit's own denial": {err: honeyant.Conflict, want: honeyant.Conflict},
	} {
		s := &store{value: []byte("old")}
		err := Update(t.Context(), s, "x", func([]byte) ([]byte, error) { return c.value, c.err })
		if !errors.Is(err, c.want) || s.puts != c.puts {
			t.Errorf("%s: %v after %d writes", name, err, s.puts)
		}
	}
}

func TestUpdateEndsWithItsContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	s := &store{}
	err := Update(ctx, s, "x", func([]byte) ([]byte, error) {
		if s.value = append(s.value, '.'); s.puts == 2 {
			cancel()
		}
		return []byte("new"), nil
	})
	if err == nil || s.puts != 3 {
		t.Errorf("%v after %d writes", err, s.puts)
	}
}

func TestDamagedJSONIsNotOverwritten(t *testing.T) {
	s := &store{value: []byte("[1,")}
	if err := UpdateJSON(t.Context(), s, "list", func(*[]int) {}); !errors.Is(err, honeyant.Corrupt) || s.puts != 0 {
		t.Errorf("%v after %d writes", err, s.puts)
	}
}
