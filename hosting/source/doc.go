// Package source reads the directory that a person deploys, and carries it to a member of the
// colony. It also runs on a Mac.
//
//	manifest*  the list of the files, and the rules that leave some out
//	compose*   the name and the ports of a Compose project
//	commit*    the directory as a commit has it
//	settings*  the file that has the flags of a deploy
//	parcel*    the stream from the person's machine to the member
package source
