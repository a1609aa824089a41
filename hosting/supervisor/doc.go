// Package supervisor is the process in a service's unit: `honeyant service run`. It keeps its
// machine ready for the service, and starts the service when package failover gives it the turn.
//
//	standby*    checks that the machine lacks nothing
//	candidate*  tells the board how fit the machine is
//	data*       leads the service to its data and images, and notices its writes to the local disk
package supervisor
