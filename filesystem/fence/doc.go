// Package fence keeps out the programs that have lost a file lock, since another machine may be
// working under that lock by now. The same goes for a tree that their machine no longer owns,
// and for a name that another machine has won.
//
// A descriptor is fenced, for good, if the lost lock was taken through it or a barred process
// opened it. A process is barred while it or an ancestor has the lock's descriptor open.
//
// A program may have ended by the time its lock is lost. So each change notes its authors when it
// is made: the process, its ancestors, and the file that any of them locks. Before the next session
// begins, these changes are set aside, with the later ones of the same files and names:
//
//   - those of files on which the machine has lost a lock or a delegation;
//   - those whose author used such a lock, is barred, or is unknown. A mapped page has no author,
//     so the file's writable descriptors stand for it;
//   - changes of names and attributes that follow a fenced file (followers.go);
//   - those in a tree that the machine no longer owns.
//
// A call may have passed its check and still wait. So the authors are checked again where a change
// enters the journal, and before it goes to the leader. The buffers of fenced changes are marked so
// that no later daemon restores them. A crash before their copies are made therefore loses them,
// and records that.
package fence
