package deploy

import (
	"fmt"
	"testing"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/source"
)

func TestARollbackBringsBackAllThatBelongsToTheCode(t *testing.T) {
	codeOf := func(r *spec.ReleaseRecord) string {
		return fmt.Sprintf("files %s, variables %v, command %q, workers %v, public %q, port %d",
			r.Files, r.Env, r.Spec.Command, r.Spec.Workers, r.Spec.Public, r.Spec.Port)
	}
	for name, c := range map[string][2]source.Request{
		"PHP": {{PHP: true, Sites: php.Sites, Public: "old"}, {Name: "shop", Public: "new"}},
		"command": {
			{Command: []string{"node", "old"}, Port: 8080},
			{Name: "shop", Command: []string{"node", "new"}, Port: 8081},
		},
	} {
		for _, way := range []RollbackTarget{{}, {To: 1}, {Before: 2}} {
			play(t, func(r *rig) {
				good, bad := c[0], c[1]
				good.Env, bad.Env = map[string]string{"MODE": "good"}, map[string]string{"MODE": "bad", "DEBUG": "1"}
				good.Workers, bad.Workers = map[string]string{"mail": "php old"}, map[string]string{"mail": "php new"}
				want := codeOf(r.deploy("old/index.php=1", good).Release)
				r.deploy("new/index.php=2", bad)
				if got := codeOf(r.goesBack(way).Release); got != want {
					r.Errorf("%s, to %d, before %d:\n got %s\nwant %s", name, way.To, way.Before, got, want)
				}
			})
		}
	}
}

func TestARollbackUndoesAChangeOfVariables(t *testing.T) {
	play(t, func(r *rig) {
		r.deploy("index.php=1", php)
		r.changeVariables(map[string]string{"MODE": "good", "KEY": "1"})
		r.changeVariables(map[string]string{"MODE": "bad", "DEBUG": "1"}, "KEY")
		r.goesBack(RollbackTarget{})
		live, err := spec.LoadRelease(r.Context(), r.store, "shop", r.live().Release.Number)
		if got := fmt.Sprint(live.Env); err != nil || got != "map[KEY:1 MODE:good]" {
			r.Errorf("the live variables are %s: %v", got, err)
		}
	})
}
