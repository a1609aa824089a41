package spec

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestStoredRecordsKeepTheirMeaningAndTheirText(t *testing.T) {
	for _, c := range [][3]string{
		{`{"name":"a","uid":70001,"last":1,"source":"/a"}`, `{"kind":"php"}`, "--shared-tmp"},
		{`{"name":"a","uid":70001,"last":1,"source":"/a","own_tmp":true}`, `{"kind":"php"}`, ""},
		{`{"name":"a","last":1,"source":"/a"}`, `{"kind":"compose"}`, "--all-variables --in-place"},
		{`{"name":"a","last":1,"source":"/a"}`, `{"kind":"compose","own_variables":true}`, ""},
		{`{"name":"a","last":1,"source":"/a"}`, `{"kind":"compose","own_variables":true,"all_variables":true}`, "--all-variables"},
	} {
		var both struct {
			A App
			S AppSpec
		}
		stored := `{"A":` + c[0] + `,"S":` + c[1] + `}`
		err := json.Unmarshal([]byte(stored), &both)
		again, _ := json.Marshal(both)
		if flags := strings.Join(LooseFlags(&both.A, &both.S), " "); err != nil || flags != c[2] || string(again) != stored {
			t.Errorf("%s has the flags %q, and is stored as %s: %v", stored, flags, again, err)
		}
	}
}
