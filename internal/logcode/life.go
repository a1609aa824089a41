package logcode

// The life of the process: start, hand-over, stop.
const (
	LifeServing     ID = "GW6101"
	LifeHandedOver  ID = "GW6102"
	LifeNoSuccessor ID = "GW6103"
	LifeDraining    ID = "GW6104"
	LifeChildKilled ID = "GW6105"
	LifePortTaken   ID = "GW6106"
)

func lifeCodes() []Entry {
	const src = "gateway/server"
	return []Entry{
		{LifeServing, "info", "The gateway is ready; took_over shows whether it inherited its sockets.", "Nothing to do.", src},
		{LifeHandedOver, "info", "A new process took over the listening sockets. This one is finishing its requests.", "`honeyant gateway ps` lists what is still running, with the process.", src},
		{LifeNoSuccessor, "error", "The new process exited or was not ready in time. This process keeps serving.", "See the error and the new process's log lines just before it.", src},
		{LifeDraining, "info", "The process accepts no new connections and waits for active requests, up to the limit.", "`--drain` is the limit; `honeyant gateway ps` lists what it waits for.", src},
		{LifeChildKilled, "warn", "A child process did not end when asked and was killed.", "Its own log should tell why; the steps are those of `stop --escalate`.", "gateway/graceful"},
		{LifePortTaken, "error", "Another process holds the port; the error names it.", "Stop that one, or take over from a running gateway with `honeyant gateway upgrade`.", "gateway/graceful"},
	}
}
