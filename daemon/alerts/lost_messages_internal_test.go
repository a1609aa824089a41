package alerts

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/honeyant/honeyant/internal/flakytest"
	"github.com/honeyant/honeyant/meta"
	"github.com/honeyant/honeyant/meta/metatest"
	"github.com/honeyant/honeyant/meta/setting"
)

type flakyLeader struct {
	meta.Doer
	link *flakytest.Link
}

func (l flakyLeader) Do(ctx context.Context, op meta.Op) (reply meta.Reply, _ error) {
	err := l.link.Send(fmt.Sprintf("%T", op), func() (err error) {
		reply, err = l.Doer.Do(ctx, op)
		return err
	})
	return reply, err
}

func TestAnAlertArrivesWhicheverMessageIsLost(t *testing.T) {
	const news = "n2 removed a snapshot"
	for _, leaderChanges := range []bool{false, true} {
		flakytest.Each(t, func(t *testing.T, link *flakytest.Link) {
			var mu sync.Mutex
			var arrived string
			hook := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				err := link.Send("webhook", func() error {
					body, err := io.ReadAll(r.Body)
					mu.Lock()
					defer mu.Unlock()
					arrived += string(body)
					return err
				})
				if err != nil {
					w.WriteHeader(http.StatusBadGateway)
				}
			}))
			defer hook.Close()
			ctx, leader := t.Context(), bareLeader{metatest.NewBare(t, nil)}
			if err := errors.Join(setting.UpdateJSON(ctx, leader, settingWays, func(w *Ways) { w.Webhook = hook.URL }),
				AddRemoval(ctx, leader, "n2 snapshot.rm", news)); err != nil {
				t.Fatal(err)
			}
			o := Options{Meta: flakyLeader{leader, link}, Log: slog.New(slog.DiscardHandler), Look: func(context.Context) (*Snapshot, error) {
				return &Snapshot{Now: time.Now()}, link.Send("look", func() error { return nil })
			}}
			w := NewWatcher(o)
			for range 4 {
				if leaderChanges {
					w = NewWatcher(o)
				}
				if w.state == nil {
					_ = w.load(ctx) // else the step does
				}
				if w.state != nil {
					clear(w.state.Posts) // the pause after a failed delivery is over
				}
				_ = w.step(ctx) // one of them may fail
			}
			mu.Lock()
			defer mu.Unlock()
			if times := strings.Count(arrived, `"key"`); !strings.Contains(arrived, news) || times > 2 {
				t.Errorf("the webhook has got %q", arrived)
			}
		})
	}
}
