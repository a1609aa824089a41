package handlers

import (
	"context"
	"crypto/rand"
	"encoding/json"

	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/meta"
)

// settingStamp changes with the set of volumes. Reading it recalls no lease, unlike a list.
const settingStamp = "volumes_stamp"

func (vc *volumeCommands) stamp(ctx context.Context, _ api.None) (string, error) {
	r, err := meta.Do(ctx, vc.meta, &meta.GetSetting{Name: settingStamp})
	if err != nil {
		return "", err
	}
	return string(r.Value), nil
}

// stamping changes the stamp after a command that makes or removes a volume.
func (vc *volumeCommands) stamping(m api.Method) api.Method {
	return func(ctx context.Context, params json.RawMessage) (any, error) {
		result, err := m(ctx, params)
		if err == nil {
			// The command has had its effect, and readers also list now and then.
			_, _ = vc.meta.Do(ctx, &meta.PutSetting{Name: settingStamp, Value: []byte(rand.Text())})
		}
		return result, err
	}
}
