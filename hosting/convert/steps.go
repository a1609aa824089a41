// This file lists the conversion's steps. Those that change only the registry come first, so that
// no restart delays them.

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
