// This file recognises the alerts on sites and services. They quote what machines have reported, so
// clients and ordinary users get only their titles.

package availability

import (
	"slices"
	"strings"
)

// The kinds of alerts. A key is a kind, a slash, and a machine's ID, a site's name or a path.
const (
	ChangeAlert      = "change" // with its ID
	GatewayAlert     = "gateway"
	ForwardingAlert  = "forwarding"
	SitesAlert       = "sites" // all that have no gateway
	SiteAlert        = "site"
	CertificateAlert = "certificate"
	NameAlert        = "name"
	DNSAlert         = "dns"
	DatabaseAlert    = "database" // with its application
	RunnerAlert      = "runner"
	StandbyAlert     = "standby"
	FaultAlert       = "fault"
	SpareAlert       = "spare"
	ServingAlert     = "serving" // with its application, which runs in copies
	SettingsAlert    = "settings"
	ShortageAlert    = "shortage"
	WorkerAlert      = "worker" // as that of a job
	ShareAlert       = "share"  // with its application, a slash and what is refused
	JobAlert         = "job"    // with its application, a slash and its name
)

var kinds = []string{GatewayAlert, ForwardingAlert, SitesAlert, SiteAlert, CertificateAlert, NameAlert, DNSAlert, RunnerAlert, StandbyAlert,
	SpareAlert, SettingsAlert, ChangeAlert, JobAlert, FaultAlert, ShortageAlert, WorkerAlert, ShareAlert, DatabaseAlert, ServingAlert}

// IsAlert reports whether a finding's key is of one of those kinds.
func IsAlert(key string) bool {
	kind, _, _ := strings.Cut(key, "/")
	return slices.Contains(kinds, kind)
}
