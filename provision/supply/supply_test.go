package supply

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/database"
)

var both = spec.AllowedRoles{Sites: true, Services: true}

// fake returns a machine with some files, and the commands that it has run.
func fake(t *testing.T, allowed spec.AllowedRoles, failing string, files ...string) (*Machine, *[]string) {
	m := &Machine{Allowed: allowed, root: t.TempDir()}
	put := func(name string) {
		path := filepath.Join(m.root, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte("Package: "+filepath.Base(name)+"\n"), 0o755)); err != nil {
			t.Fatal(err)
		}
	}
	for _, name := range files {
		put(name)
	}
	var ran []string
	m.run = func(_ context.Context, args ...string) (string, error) {
		line := strings.Join(args, " ")
		if args[0] == "apt-cache" {
			offers, _ := os.ReadFile(filepath.Join(m.root, "offers", args[2])) // then there is none
			return string(offers), nil
		}
		ran = append(ran, strings.Replace(line, strings.Join(aptInstall, " "), "apt-get install", 1))
		if failing != "" && strings.HasPrefix(line, failing) {
			return "", errors.New("failed")
		}
		if slices.Contains(args, "php-fpm") {
			put("/usr/sbin/php-fpm8.2")
		}
		return "", nil
	}
	return m, &ran
}

func TestInstall(t *testing.T) {
	const allOfPHP = "php-curl php-fpm php-gd php-mbstring php-xml php-zip"
	blog := spec.AppNeeds(spec.PHPApp, nil, "mariadb")
	for name, c := range map[string]struct {
		allowed spec.AllowedRoles
		files   []string
		needs   []string
		failing string
		want    []string
	}{
		"a bare machine": {allowed: both, needs: blog, want: []string{
			"systemctl mask mariadb", "apt-get update",
			"apt-get install mariadb-server php-curl php-fpm php-gd php-mbstring php-mysql php-xml php-zip",
			"systemctl disable --now php8.2-fpm",
		}},
		"a person's own servers stay on": {allowed: both, needs: blog, files: []string{"/usr/sbin/mariadbd", "/usr/sbin/php-fpm8.2"},
			want: []string{"apt-get update", "apt-get install php-mysql"}},
		"a machine that only stores": {needs: blog},
		"a machine without sites": {allowed: spec.AllowedRoles{Services: true}, needs: blog,
			want: []string{"systemctl mask mariadb", "apt-get update", "apt-get install mariadb-server"}},
		"a site in the shared FPM": {allowed: both, needs: []string{spec.NeedPHP, spec.NeedSharedPHP},
			want: []string{"apt-get update", "apt-get install " + allOfPHP}},
		"a broken source of packages": {allowed: both, needs: []string{"node"}, failing: "apt-get update",
			want: []string{"apt-get update", "apt-get install nodejs"}},
		"Compose on Debian 12": {allowed: both, needs: []string{spec.NeedCompose}, files: []string{"/offers/apparmor"},
			want: []string{"apt-get update", "apt-get install docker-compose docker.io apparmor"}},
		"Compose on Debian 13": {allowed: both, needs: []string{spec.NeedCompose}, files: []string{"/offers/docker-cli", "/offers/docker-buildx"},
			want: []string{"apt-get update", "apt-get install docker-compose docker.io docker-cli docker-buildx"}},
		"Compose on Ubuntu": {allowed: both, needs: []string{spec.NeedCompose}, files: []string{"/offers/docker-compose-v2"},
			want: []string{"apt-get update", "apt-get install docker-compose-v2 docker.io"}},
		"no word becomes a package": {allowed: both, needs: []string{"telnetd", "--purge"}},
	} {
		t.Run(name, func(t *testing.T) {
			m, ran := fake(t, c.allowed, c.failing, c.files...)
			if err := m.Install(t.Context(), c.needs); err != nil || !slices.Equal(*ran, c.want) {
				t.Errorf("%v: ran %q, want %q", err, *ran, c.want)
			}
		})
	}
}

func TestAFailedInstallationIsAnError(t *testing.T) {
	m, _ := fake(t, both, "apt-get install")
	if m.Install(t.Context(), []string{"postgres"}) == nil {
		t.Error("there is no error")
	}
}

func TestEachNeedHasPackages(t *testing.T) {
	for _, need := range slices.Concat(spec.Interpreters, database.RecipeNames()) {
		if len(packagesFor([]string{need})) == 0 {
			t.Error(need, "has none")
		}
	}
}

func TestHandMadeSitesNeedTheDriversOfAllDatabases(t *testing.T) {
	got := handMadeNeeds([]spec.Site{{PHP: "/wiki"}, {Root: "/www"}}, []spec.Service{{Recipe: "postgres"}, {Command: []string{"node", "a.js"}}})
	for _, want := range []string{spec.NeedSharedPHP, "postgres", "php-postgres", "node"} {
		if !slices.Contains(got, want) {
			t.Errorf("%q lacks %s", got, want)
		}
	}
}
