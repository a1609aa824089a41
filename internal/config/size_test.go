package config_test

import (
	"strings"
	"testing"

	"github.com/honeyant/honeyant/internal/config"
)

func TestSizesAsKubernetesWritesThem(t *testing.T) {
	c, err := config.Parse(t.TempDir(), "memory = '500Mi'\ncache = 'Auto'\n[[stores]]\npath = 's'\ncapacity = '10Gi'")
	if err != nil || c.Memory != 500<<20 || c.Cache != 0 || c.Stores[0].Capacity != 10<<30 {
		t.Errorf("%+v, %v", c, err)
	}
}

func TestHalfAByteIsNoSize(t *testing.T) {
	if n, err := config.ParseSize("0.5"); err == nil || !strings.Contains(err.Error(), "0.5GiB") {
		t.Errorf("%d, %v", n, err)
	}
	if _, err := config.Parse(t.TempDir(), "memory = 0.5"); err == nil || !strings.Contains(err.Error(), "0.5GiB") {
		t.Error(err)
	}
}

func TestAFileWithADoubtfulSizeStillLoads(t *testing.T) {
	c, err := config.Parse(t.TempDir(), "cache = '0.5'\n[[stores]]\npath = 's'\ncapacity = '1,500G'")
	if err != nil || c.Cache != config.NoCapacity || c.Stores[0].Capacity != 1500<<30 {
		t.Fatalf("%+v, %v", c, err)
	}
	if got := c.Doubts.Error(); !strings.Contains(got, `:1: cache: "0.5" has no unit`) || !strings.Contains(got, `:4: stores[0].capacity: "1,500G" is read as 1500G`) {
		t.Error(got)
	}
}

func TestAFileWithACapitalMStillLoads(t *testing.T) {
	c, err := config.Parse(t.TempDir(), "backup_every = '5M'")
	if err != nil || c.BackupEvery.Minutes() != 5 || !strings.Contains(c.Doubts.Error(), "read as minutes") {
		t.Errorf("%+v, %v", c, err)
	}
}
