// This file gives a thread its own mount namespace. The namespace and its mounts last while a
// descriptor of it is open.

package proc

// ThreadMountNamespace is the file of the calling thread's mount namespace.
const ThreadMountNamespace = "/proc/thread-self/ns/mnt"
