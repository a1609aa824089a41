package extract

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
)

func TestReadsOutlastAnOutageOfTheFarPlace(t *testing.T) {
	away := &api.Remote{Kind: honeyant.Unavailable}
	for _, c := range []struct {
		failure        error
		lasts          time.Duration
		waits, succeed bool
	}{
		{away, 9 * time.Minute, true, true},
		{away, 11 * time.Minute, true, false},
		{&api.Remote{Kind: honeyant.NotExist}, time.Second, false, false},
		{errCutOff, time.Second, false, false}, // the daemon has gone
	} {
		synctest.Test(t, func(t *testing.T) {
			began, told := time.Now(), false
			read := Chunks(func(context.Context, honeyant.ChunkRef, []byte, uint32) error {
				if time.Since(began) < c.lasts {
					return c.failure
				}
				return nil
			}).Outlasting(func(error) { told = true })
			if err := read(t.Context(), honeyant.ChunkRef{}, nil, 0); errors.Is(err, c.failure) == c.succeed || told != c.waits {
				t.Errorf("%+v: %v, told %v", c, err, told)
			}
		})
	}
}
