package database

import (
	"encoding/json"
	"testing"

	"github.com/honeyant/honeyant/api/spec"
)

func TestAPasswordOutlastsSeveralChangesThatAreTakenBack(t *testing.T) {
	redis, _ := RecipeNamed("redis")
	first, _ := json.Marshal(spec.Service{Path: "/db", Recipe: "redis", Verifier: redis.Verifier("first", "/db")})
	known := Passwords{Latest: "first"}.Next("second", "first").Next("third", "second")
	if got := known.Of(first); got != "first" {
		t.Errorf("%q of %+v", got, known)
	}
}
