package api

// RestoreReport says what a restore of the metadata has not brought back.
type RestoreReport struct {
	// Lost counts the files that lack data, without snapshots and the trash.
	Lost      uint64     `json:"lost"`
	LostFiles []LostFile `json:"lost_files"` // the first of them
	// Unchecked counts the other files with data that only stores in UncheckedOn may have.
	Unchecked   uint64   `json:"unchecked"`
	UncheckedOn []string `json:"unchecked_on,omitempty"`
	// Near lists the machines that a restore in a far zone takes for lost.
	Near  []string `json:"near,omitempty"`
	Fault string   `json:"fault,omitempty"` // why the check did not finish
	Again []Step   `json:"again"`
}

// Step is something that a person has to do after a restore.
type Step struct {
	What    string `json:"what"`
	Command string `json:"command,omitempty"` // for a shell
}
