package logcode

// Configuration.
const (
	ConfigRefused ID = "GW4101"
	ConfigLoaded  ID = "GW4102"
	Drain         ID = "GW4104"
	CanaryBack    ID = "GW4105"
)

func configCodes() []Entry {
	return []Entry{
		{ConfigRefused, "error", "A new configuration was refused. The previous one stays active.", "The message names the file and line; `honeyant gateway reload --check` validates without loading.", "gateway"},
		{ConfigLoaded, "info", "A new configuration is in use.", "Nothing to do.", "gateway"},
		{CanaryBack, "warn", "A `canary` had a higher error rate than the baseline and was disabled.", "The access log has them as route canary; a reload tries again.", "gateway"},
		{Drain, "warn", "Requests still running at shutdown were ended at the drain limit.", "`deadlines drain` is the limit.", "gateway"},
	}
}
