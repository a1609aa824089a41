package deploy

import (
	"os"
	"path"
	"testing"

	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/source"
	"github.com/honeyant/honeyant/internal/feature"
)

func playUpgraded(t *testing.T, test func(*rig)) {
	play(t, func(r *rig) {
		r.Level = feature.ManifestOrigins
		test(r)
	})
}

func TestAnotherCheckoutsIgnoredFilesMustBeNamed(t *testing.T) {
	const rules = " .gitignore=wp-config.php;.env;up;vendor;*.db "
	const theirs = "index.php=3 wp-config.php=laptop .env=KEY=laptop up/old.zip=1 vendor/a=2 a.db=DB:2" + rules
	shop := source.Request{Name: "shop"}
	playUpgraded(t, func(r *rig) {
		first, second := r.source, r.source+"-clone"
		r.deploy("index.php=1 wp-config.php=1 .env=KEY=1 up/a=1 a.db=DB:1"+rules, including(withDotEnv, "wp-config.php", "up", "*.db"))
		r.source = second
		r.deploy("index.php=2"+rules, shop)
		for range 2 {
			r.refuses(theirs, shop, "add --include /.env --include up --include wp-config.php")
		}
		r.deploy(theirs, source.Request{Name: "shop", Changed: source.Keep})
		r.deploy(theirs+"new=1", shop)
		r.runs(4, "index.php=3 wp-config.php=1 up/a=1 up/old.zip= vendor/a=2 a.db=DB:1")
		r.readsSealed("KEY=1")
		r.source = first
		r.deploy("index.php=4 wp-config.php=2 .env=KEY=2"+rules, shop)
		r.runs(5, "wp-config.php=2")
		r.readsSealed("KEY=2")
		r.source = second
		r.deploy(theirs, including(shop, "wp-config.php", "up", "/.env"))
		r.runs(6, "wp-config.php=laptop up/old.zip=1")
		r.readsSealed("KEY=laptop")
	})
}

func TestARollbackBringsNothingExcludedBack(t *testing.T) {
	const files = " a.pdf=1 old/b.pdf=1 "
	playUpgraded(t, func(r *rig) {
		r.deploy("index.php=1 conf=1"+files, php)
		r.deploy("index.php=2 conf=1"+files, again)
		r.write(r.Mount, "apps/shop/conf=mine")
		r.deploy("index.php=3 conf=2 .honeyantignore=old"+files, source.Request{Exclude: []string{"a.pdf"}, Changed: source.Replace})
		r.goesBack(RollbackTarget{})
		r.runs(4, "index.php=2 a.pdf= old/b.pdf= conf=mine")
		r.goesBack(RollbackTarget{})
		r.runs(5, "index.php=1 a.pdf= old/b.pdf=")
	})
	playUpgraded(t, func(r *rig) {
		const override = ` .gitignore=*.override.* compose.override.yaml={"services":{"web":{"ports":["82:8080"]}}}`
		r.project(override+" .honeyantignore=!compose.*", source.Request{Port: 82})
		r.project(override, source.Request{Port: 81})
		if got := r.goesBack(RollbackTarget{}).Release.Spec.Port; got != 81 {
			t.Errorf("its port is %d", got)
		}
		r.runs(3, "compose.override.yaml=")
	})
}

func TestTheExclusionOfAFailedReleaseIsNotRepeatedInSilence(t *testing.T) {
	exclude := source.Request{Exclude: []string{"/conf"}}
	for want, answer := range map[string]source.Request{"conf=": exclude, "conf=1": including(again, "/conf")} {
		playUpgraded(t, func(r *rig) {
			r.deploy("index.php=1 conf=1", php)
			r.deploy("index.php=2 conf=1 broken=", exclude)
			r.refuses("index.php=2 conf=1", again, "add --include /conf")
			r.deploy("index.php=2 conf=1", answer)
			r.runs(3, want)
		})
	}
}

func TestAnExcludedFileAmongTheDataIsNamed(t *testing.T) {
	playUpgraded(t, func(r *rig) {
		r.deploy("index.php=1 up/a.zip=1 up/b=1", source.Request{PHP: true, Sites: php.Sites, Data: []string{"up"}})
		r.deploy("index.php=1 up/a.zip=1 up/b=1", source.Request{Exclude: []string{"a.zip"}})
		r.says("with rm", "/apps/shop/up/a.zip", "!up/b")
	})
}

func TestNoReleaseStartsWithoutItsEnvFile(t *testing.T) {
	playUpgraded(t, func(r *rig) {
		r.deploy("index.php=1 .env=KEY=1", withDotEnv)
		r.deploy("index.php=2 .env=KEY=2", again)
		target, _ := os.Readlink(r.Mount + "/apps/shop/.env")
		r.ok(spec.PruneDotEnvs(r.Context(), r.store, "shop", map[string]bool{path.Base(target): true}))
		if _, err := r.rollback(RollbackTarget{}); err == nil {
			t.Error("it goes back to a link without a text")
		}
		r.readsSealed("KEY=2")
	})
	play(t, func(r *rig) { // the conversion resumes while the sealed release is on trial
		r.Level = previousLevel
		r.deploy("index.php=1 .env=KEY=1", withDotEnv)
		r.Level = feature.SealedDotEnv
		r.ok(r.seal())
		plain := textEntry([]byte("KEY=1"))
		a, err := r.Open(r.Context(), "shop")
		r.ok(err)
		defer a.Close()
		tree, err := a.tree()
		r.ok(err)
		defer tree.Close()
		r.ok(putText(tree.Store, []byte("KEY=1"), map[string]bool{}))
		a.App.Worked = 1
		_, err = SealDotEnv(r.Context(), a)
		r.ok(err)
		if readStored(tree.Store, plain.Sum) == nil {
			t.Error("a failed trial would return to a release without its .env")
		}
	})
}
