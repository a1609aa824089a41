package deploy

import (
	"bytes"
	"encoding/json"
	"testing"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/source"
	"github.com/honeyant/honeyant/internal/feature"
)

func TestAReleaseKeepsItsCauseAtEachLevel(t *testing.T) {
	for _, level := range []uint32{previousLevel, feature.TypedCauses} {
		play(t, func(r *rig) {
			r.Level = level
			r.deploy("index.php=1", php)
			r.deploy("index.php=2", again)
			r.goesBack(RollbackTarget{})
			r.changeVariables(map[string]string{"KEY": "1"})
			r.deploy("index.php=1", source.Request{Env: map[string]string{"KEY": "2"}})
			r.deploy("index.php=3", again)
			r.goesBack(RollbackTarget{Data: true})
			for i, want := range []spec.ReleaseCause{
				{Kind: spec.DeployRelease}, {Kind: spec.DeployRelease}, {Kind: spec.RollbackRelease, BackTo: 1},
				{Kind: spec.VariablesRelease}, {Kind: spec.VariablesRelease}, {Kind: spec.DeployRelease},
				{Kind: spec.RollbackRelease, BackTo: 5, DataBefore: 6},
			} {
				stored, err := r.store.Get(r.Context(), spec.ReleaseKey("shop", i+1))
				r.ok(err)
				isTyped := bytes.Contains(stored.Value, []byte(`"cause"`))
				text := stored.Value
				if isTyped { // then no note counts
					text = bytes.Replace(text, []byte(`"note":"`), []byte(`"note":"back to 99 `), 1)
				}
				var got spec.ReleaseRecord
				r.ok(json.Unmarshal(text, &got))
				if got.Cause != want || isTyped != (level == feature.TypedCauses) {
					r.Errorf("at level %d, %s has the cause %+v, want %+v", level, text, got.Cause, want)
				}
			}
		})
	}
}
