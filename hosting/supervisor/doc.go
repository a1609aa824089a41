// Package supervisor is the process in a service's unit: `honeyant service run`. It keeps its
// machine ready for the service, and starts the service when package failover gives it the turn.
//
//	standby*    checks that the machine lacks nothing
//	candidate*  tells the board how fit the machine is
//	copies*     runs an application in copies, across its definitions
//	data*       leads the service to its data and images, and notices its writes to the local disk
//
// The process runs only while its definition and the machine's permission stay the same. It then
// ends, and systemd starts the next one. Before each start, Launch connects the command to its
// volumes, moved paths and images. DataWatch then notices what the command writes to the local
// disk. A spec.DataRecord lists those paths, which keeps other machines from starting the service
// without them.
package supervisor
