package bootstrap

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/honeyant/honeyant/internal/config"
	"github.com/honeyant/honeyant/provision/kubeapi"
)

func TestWhichNodesStore(t *testing.T) {
	for _, c := range []struct {
		label, taint, effect string
		want                 bool
	}{
		{"", "spot", "PreferNoSchedule", true},
		{"", "node.kubernetes.io/not-ready", "NoExecute", true},
		{"", "node.cloudprovider.kubernetes.io/uninitialized", "NoSchedule", true},
		{"", "node-role.kubernetes.io/control-plane", "NoSchedule", false},
		{"", "spot", "NoExecute", false},
		{"true", "spot", "NoSchedule", true},
		{"false", "spot", "PreferNoSchedule", false},
		{"yes", "spot", "PreferNoSchedule", false},
	} {
		var n kubeapi.Node
		err := json.Unmarshal([]byte(`{"spec": {"taints": [{"key": "`+c.taint+`", "effect": "`+c.effect+`"}]}}`), &n)
		if err != nil {
			t.Fatal(err)
		}
		if c.label != "" {
			n.Metadata.Labels = map[string]string{storeLabel: c.label}
		}
		if got, err := mayStore(&n); got != c.want || (err != nil) != (c.label == "yes") {
			t.Errorf("%+v: %t, %v", c, got, err)
		}
	}
}

func TestLongNodeNamesFitAndDiffer(t *testing.T) {
	long := strings.Repeat("pool.", 20)
	a, b := kubeapi.MemberName(long+"a"), kubeapi.MemberName(long+"b")
	if a == b || config.LabelFault(a) != "" || kubeapi.MemberName("web") != "web" {
		t.Errorf("%s, %s", a, b)
	}
}
