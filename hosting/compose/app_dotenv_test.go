package compose

import (
	"fmt"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/honeyant/honeyant/api/spec"
)

func TestAContainerThatBindsTheEnvFileReadsIt(t *testing.T) {
	target := spec.DotEnvTarget("shop", "ID")
	for volumes, want := range map[string]string{
		`["/apps/shop/:/app:rw"]`:                                    "[{/app false /apps/shop/} {" + target + " true " + target + "}]",
		`[{type: bind, source: /apps/shop/.env, target: /app/.env}]`: "[{/app/.env true " + target + "}]",
		`["/apps/shop/web:/app", "shop:/data"]`:                      "[{/app false /apps/shop/web} {/data false shop}]",
	} {
		var file yaml.Node
		var service Service
		if err := yaml.Unmarshal([]byte("volumes: "+volumes), &file); err != nil {
			t.Fatal(err)
		}
		bindDotEnv(file.Content[0], "/apps/shop", target)
		err := file.Decode(&service)
		var got []string
		for _, m := range service.Volumes {
			got = append(got, fmt.Sprintf("{%s %t %s}", m.Target, m.ReadOnly, m.Source))
		}
		if fmt.Sprint(got) != want || err != nil {
			t.Errorf("%s: %s, %v", volumes, got, err)
		}
	}
}
