package deploy

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/api/registry"
	"github.com/honeyant/honeyant/api/spec"
	"github.com/honeyant/honeyant/hosting/source"
	"github.com/honeyant/honeyant/internal/feature"
)

var withDotEnv = source.Request{PHP: true, Sites: php.Sites, KeepDotEnv: new(true)}

// readsSealed also fails if any file of the colony has a secret, each of which begins with "KEY=".
func (r *rig) readsSealed(want string) {
	r.Helper()
	target, _ := os.Readlink(r.Mount + "/apps/shop/.env")
	texts, err := spec.LoadDotEnvs(r.Context(), r.store, "shop")
	if got := string(texts[path.Base(target)]); got != want || !spec.IsDotEnvTarget(target) || err != nil {
		r.Errorf("the link to %q gives %.40q, want %.40q: %v", target, got, want, err)
	}
	r.ok(filepath.WalkDir(r.Mount+"/apps", func(name string, d fs.DirEntry, err error) error {
		if text, _ := os.ReadFile(name); err == nil && d.Type().IsRegular() && bytes.Contains(text, []byte("KEY=")) {
			r.Errorf("%s has a secret", name)
		}
		return err
	}))
}

func TestADeployedEnvFileIsInNoFileOfTheColony(t *testing.T) {
	long := "KEY=" + strings.Repeat("long", registry.MaxValue/2)
	play(t, func(r *rig) {
		r.Level = feature.SealedDotEnv
		r.deploy("index.php=1 .env=KEY=1", withDotEnv)
		r.readsSealed("KEY=1")
		if !r.deploy("index.php=1 .env=KEY=1", again).Repeated {
			t.Error("the same text is a release")
		}
		r.deploy("index.php=1 .env="+long, again)
		r.says("Changes  .env")
		r.deploy("index.php=2", again)
		r.changeVariables(map[string]string{"A": "1"})
		r.readsSealed(long)
		_, err := r.rollback(RollbackTarget{To: 1})
		r.ok(err)
		r.readsSealed("KEY=1")
		for i := range keptReleases {
			r.deploy("index.php=1 .env=KEY=last code="+strings.Repeat("x", i), again)
		}
		if texts, _ := spec.LoadDotEnvs(r.Context(), r.store, "shop"); len(texts) != 1 {
			t.Errorf("it keeps %d texts", len(texts))
		}
	})
}

func TestAProjectIsReadWithItsSealedEnvFile(t *testing.T) {
	play(t, func(r *rig) {
		r.Level = feature.SealedDotEnv
		r.project(".env=KEY=1;PORT=8083", again)
		if got := r.project("code=1", again); got.Spec.Port != 8083 {
			t.Errorf("from a clone without the file: %+v", got)
		}
		r.readsSealed("KEY=1\nPORT=8083")
	})
}

func TestAnEnvFileThatIsDataIsAPlainFile(t *testing.T) {
	play(t, func(r *rig) {
		r.Level = feature.SealedDotEnv
		r.deploy("index.php=1 .env=KEY=1", withDotEnv)
		r.refuses("index.php=1", source.Request{Data: []string{".env"}}, "has no .env")
		r.deploy("index.php=1 .env=KEY=1", source.Request{Data: []string{".env"}})
		r.runs(2, ".env=KEY=1")
		r.write(r.Mount, "apps/shop/.env=KEY=own")
		r.deploy("index.php=2 .env=KEY=2", again)
		r.runs(3, ".env=KEY=own")
	})
}

func TestOlderEnvFilesAreSealedAlsoAfterACrash(t *testing.T) {
	for last, crashed := 0, true; crashed; last++ {
		play(t, func(r *rig) {
			r.Level = previousLevel
			r.deployAsBefore("index.php=1 .env=KEY=1 .gitignore=.env.local .env.local=1", withDotEnv)
			found, err := r.FindOlderFiles(r.Context(), "shop")
			if !found.HasClearDotEnv || !slices.Equal(found.Settings, []string{".env.local"}) {
				t.Fatalf("%+v, %v", found, err)
			}
			r.deploy("index.php=2 .env=KEY=2", again)
			r.Level = feature.SealedDotEnv
			puts := 0
			r.Call = func(ctx context.Context, method string, params, result any) error {
				if change, ok := params.(registry.Change); ok && strings.HasPrefix(change.Key, registry.DotEnvs) {
					puts++
				}
				if puts > last {
					return errors.New("the process is dead")
				}
				return r.answer(ctx, method, params, result)
			}
			r.Changes.Warn = func(string) {}
			_ = r.seal() // it may have been cut off
			crashed, r.Call = puts > last, r.answer
			r.ok(r.seal())
			r.readsSealed("KEY=2")
			_, err = r.rollback(RollbackTarget{To: 1})
			r.ok(err)
			r.readsSealed("KEY=1")
			r.runs(4, "index.php=1 .env.local=")
		})
	}
}

func (r *rig) seal() error {
	a, err := r.Open(r.Context(), "shop")
	r.ok(err)
	defer a.Close()
	_, err = SealDotEnv(r.Context(), a)
	return err
}
