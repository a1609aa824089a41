package buckets

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/capacity/advice"
	"github.com/honeyant/honeyant/internal/limit"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/storage/bucket"
)

// oneSetting stores a single setting.
type oneSetting struct {
	value []byte
	down  bool
}

func (s *oneSetting) Do(_ context.Context, op meta.Op) (meta.Reply, error) {
	put, ok := op.(*meta.PutSetting)
	if !ok {
		return &meta.SettingReply{Value: s.value}, nil
	}
	if s.down || len(put.Value) > limit.MaxSetting {
		return nil, honeyant.Unavailable
	}
	s.value = put.Value
	return &meta.Done{}, nil
}

func TestLedgerLosesNothingUntilTheMonthEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const buckets = 1000
		s := &oneSetting{down: true}
		table := &LinkTable{Meta: s}
		for i := range buckets {
			r := linkRecord{Location: bucket.Location{Bucket: fmt.Sprintf("%0255d", i)}, billing: billing{Prices: &advice.Offer{MillionReads: 1e6}}}
			table.meter(r).Add(bucket.Usage{Reads: 1})
		}
		table.Report(t.Context())
		s.down = false
		table.Report(t.Context())
		for _, want := range []float64{buckets, 0} {
			list, err := LinkUsage(t.Context(), s)
			total := 0.0
			for _, u := range list {
				total += u.Cost.Total.Amount
			}
			if err != nil || total != want {
				t.Errorf("got %g, %v; want %g", total, err, want)
			}
			<-time.After(32 * 24 * time.Hour)
		}
	})
}
