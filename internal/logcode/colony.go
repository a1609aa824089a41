package logcode

// The colony's files.
const (
	ColonyDown    ID = "GW5101"
	ColonySlow    ID = "GW5102"
	ColonyError   ID = "GW5103"
	FileRead      ID = "GW5104"
	FileWrite     ID = "GW5105"
	ColonyDiverts ID = "GW5106"
	StorageLocked ID = "GW5201"
	StorageStolen ID = "GW5202"
)

func colonyCodes() []Entry {
	const src = "gateway/caddyfs"
	return []Entry{
		{ColonyDown, "error", "The daemon of the colony does not answer on its socket.", "Is `honeyant serve` running on this machine, and may the gateway's user open the socket?", src},
		{ColonySlow, "error", "The daemon did not answer a file request in time.", "`honeyant status` tells whether the colony is healthy.", src},
		{ColonyError, "warn", "The daemon answered a file request with an error.", "See the log message; `honeyant why PATH` shows where the file's copies are.", src},
		{FileRead, "warn", "A file could not be read in time; the response was cut off visibly.", "`deadlines file_read` is the limit of one read; is the disk or the colony slow?", "gateway"},
		{FileWrite, "warn", "Writing an upload timed out. The previous file is unchanged.", "`deadlines file_write` is the limit of one write; is the disk or the colony slow?", "gateway"},
		{ColonyDiverts, "warn", "Ports on which no site works refuse visitors, who then go to other gateways.", "They open by themselves. `honeyant site ls` and `honeyant status` name the cause.", "gateway/server"},
		{StorageLocked, "info", "A certificate's lock is held by another gateway; waiting for it.", "Nothing to do: locks expire if their holder dies.", src},
		{StorageStolen, "warn", "A certificate storage lock expired, and another gateway took it.", "This machine was stopped or cut off for longer than the lock's time.", src},
	}
}
