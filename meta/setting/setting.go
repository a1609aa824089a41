// Package setting reads and changes the colony's settings, the small named values in its metadata.
// Any node may change one at any time, so a change is a compare-and-swap.
package setting

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/internal/limit"
	"github.com/honeyant/honeyant/meta"
)

// ErrFull means that a new value is larger than limit.MaxSetting. Its kind is Invalid.
var ErrFull = fmt.Errorf("a setting holds at most %d KiB", limit.MaxSetting>>10)

// Update stores what edit makes of a setting. An absent setting is empty, and an empty result
// removes it. If somebody else changes it meanwhile, edit runs again on their value. edit must not
// overwrite the bytes that it gets. Nothing is written if it fails or changes nothing.
func Update(ctx context.Context, d meta.Doer, name string, edit func(old []byte) ([]byte, error)) error {
	for {
		old, err := meta.Do(ctx, d, &meta.GetSetting{Name: name})
		if err != nil {
			return err
		}
		value, err := edit(old.Value)
		if err != nil || bytes.Equal(value, old.Value) {
			return err
		}
		if len(value) > limit.MaxSetting { // a remote call could not even be encoded
			return honeyant.E("setting.Update", honeyant.Invalid, name, ErrFull)
		}
		_, err = meta.Do(ctx, d, &meta.PutSetting{Name: name, Value: value, Compare: true, Expect: old.Value})
		if !errors.Is(err, honeyant.Conflict) || ctx.Err() != nil {
			return err
		}
	}
}

// UpdateJSON is Update for a setting in JSON. An absent one is the zero T.
func UpdateJSON[T any](ctx context.Context, d meta.Doer, name string, edit func(*T)) error {
	return Update(ctx, d, name, func(old []byte) ([]byte, error) {
		value, err := Decode[T](name, old)
		if err != nil {
			return nil, err
		}
		edit(&value)
		return json.Marshal(value)
	})
}

// LoadJSON reads a setting in JSON. An absent one is the zero T.
func LoadJSON[T any](ctx context.Context, d meta.Doer, name string) (value T, err error) {
	r, err := meta.Do(ctx, d, &meta.GetSetting{Name: name})
	if err != nil {
		return value, err
	}
	return Decode[T](name, r.Value)
}

// Decode reads the JSON of the named setting. Errors: Corrupt.
func Decode[T any](name string, raw []byte) (value T, err error) {
	if len(raw) == 0 {
		return value, nil
	}
	if err := json.Unmarshal(raw, &value); err != nil {
		return value, honeyant.E("setting.Decode", honeyant.Corrupt, name, err)
	}
	return value, nil
}
