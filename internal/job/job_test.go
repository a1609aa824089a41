package job

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/honeyant/honeyant"
)

func forever(ctx context.Context) (any, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

func TestAJobIsJoinedOnlyWhileItRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		jobs := NewTable(t.Context())
		defer jobs.Close()
		count := func(ctx context.Context) (any, error) {
			for hour := range uint64(10) {
				Tell(ctx, "counting", hour, 10)
				time.Sleep(time.Hour)
			}
			return 10, ctx.Err()
		}
		first, _, _ := jobs.Start("count", "", count)
		time.Sleep(4 * time.Hour)
		synctest.Wait()
		if s, joined, err := jobs.Start("count", "", count); err != nil || !joined || s.ID != first.ID || s.Done != 4 || s.Left != 6*time.Hour {
			t.Errorf("after four hours: %+v, %v, %v", s, joined, err)
		}
		if _, joined, _ := jobs.Start("count", "other", forever); joined {
			t.Error("it joined a job with another key")
		}
		time.Sleep(6*time.Hour + time.Minute)
		if s := jobs.List()[1]; s.Result != 10 || s.Err != nil {
			t.Errorf("at the end: %+v", s)
		}
		if _, joined, _ := jobs.Start("count", "", forever); joined {
			t.Error("it joined a job that had ended")
		}
	})
}

func TestTheTableIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		jobs := NewTable(t.Context())
		first, _, _ := jobs.Start("first", "", func(context.Context) (any, error) {
			time.Sleep(time.Minute)
			return nil, nil
		})
		for n := range 3 * maxEnded {
			jobs.Start("short", "", func(context.Context) (any, error) { return nil, nil })
			if synctest.Wait(); n == 3*maxEnded-2 {
				time.Sleep(2 * time.Minute)
			}
		}
		if all := jobs.List(); len(all) != maxEnded || all[maxEnded-2].ID != first.ID {
			t.Errorf("%d outcomes are kept, or not the latest", len(all))
		}
		for i := range MaxRunning + 1 {
			if _, _, err := jobs.Start("long", fmt.Sprint(i), forever); errors.Is(err, honeyant.Conflict) != (i == MaxRunning) {
				t.Errorf("job %d: %v", i, err)
			}
		}
		time.Sleep(2 * keepEnded)
		jobs.Close()
		if all := jobs.List(); len(all) > 0 {
			t.Errorf("left: %+v", all)
		}
		if _, _, err := jobs.Start("late", "", forever); !errors.Is(err, honeyant.Unavailable) {
			t.Errorf("after Close: %v", err)
		}
	})
}
