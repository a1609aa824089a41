package alerts_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/honeyant/honeyant"
	"github.com/honeyant/honeyant/api"
	"github.com/honeyant/honeyant/capacity/advice"
	"github.com/honeyant/honeyant/daemon/alerts"
)

func TestBudgetNamesChurnOnlyIfItMatters(t *testing.T) {
	dollars := func(n float64) *api.BucketCost {
		return &api.BucketCost{Total: advice.Money{Amount: n, Currency: "USD"}}
	}
	held := honeyant.BucketHoldings{ReplacedPerDay: 2e9, Churn: honeyant.BucketChurn{Path: "/db", Policy: "bucket"}}
	for lasting, named := range map[float64]bool{1: false, 30: true} {
		s := &alerts.Snapshot{Now: time.Now(), Buckets: []alerts.Bucket{
			{Name: "large", Cost: dollars(50)}, {Name: "busy", Cost: dollars(0), Lasting: dollars(lasting), Holdings: held}}}
		told := fmt.Sprint(alerts.Judge(s, &alerts.Settings{Budget: dollars(10).Total}, nil))
		if !strings.Contains(told, fmt.Sprintf("bucket busy $%.2f", lasting)) || strings.Contains(told, "For /db: copy it less often, with bucket=off far=busy") != named {
			t.Error(told)
		}
	}
}
