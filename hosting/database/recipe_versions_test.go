package database

import (
	"strings"
	"testing"
)

func TestAdviceNamesWhatTheDistributionHas(t *testing.T) {
	const debian12, debian13 = "Debian GNU/Linux 12 (bookworm)", "Debian GNU/Linux 13 (trixie)"
	for _, c := range []struct {
		recipe                       *Recipe
		want, has, distribution, say string
	}{
		{postgreSQL, "15", "17", debian13, "honeyant service upgrade /db"},
		{postgreSQL, "15", "", debian13, "has only PostgreSQL 17"},
		{postgreSQL, "17", "15", debian12, "has only PostgreSQL 15"},
		{mariaDB, "10.11", "11.8", debian13, "honeyant service upgrade /db"},
		{mariaDB, "10.6", "10.11", "another", "honeyant service upgrade /db"},
		{mariaDB, "11.8", "", debian12, "has only MariaDB 10.11"},
		{mariaDB, "11.8", "", debian13, "Run there: "},
	} {
		do := (&Server{Recipe: c.recipe, Dir: "/db"}).wayTo(c.want, c.has, c.distribution)
		if !strings.Contains(do, c.say) || strings.Contains(do, "postgresql-15") {
			t.Errorf("%s %s with %q on %s: %s", c.recipe.Name, c.want, c.has, c.distribution, do)
		}
	}
}
