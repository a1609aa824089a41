// Each file of this package beside the frame has the steps of one subject.
//
// Invariant: steps that change only the registry come first, so no restart delays them.

package convert

// Steps returns all, in their order.
func Steps() []Step {
	return []Step{
		// Those that need no restart.
		localSettings,
		grantsStep(),
		ownDirectories,
		linkedFolders,
		hiddenFiles, machinesFiles, staticDenials, deployedFiles,
		staticUsers,

		// Those that may restart a program.
		directories,
		siteFolders,
		snapshots,
		projects,
		dotEnvs,
		portsStep,
	}
}
