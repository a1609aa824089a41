// Package nfs tests exports with real clients: Linux's own NFS client, in a kernel that runs as a
// process, and smbclient. `make suite NAME=nfs` runs it as root in a network namespace of its own.
package nfs
