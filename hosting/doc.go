// Package hosting runs a colony's sites, services and applications. It has no code of its own: the
// packages below it do the work, and api/spec has their definitions and reports.
//
// The definitions are the desired state, and lie in the registry. Commands change only them. Each
// machine reconciles itself with them, as far as its root has allowed, and reports its state to the
// leader.
//
// # The way of a deploy
//
//  1. source, on a person's machine, lists the directory's files. It sends those that the colony
//     lacks to a member. If the person agrees, provision/supply first installs the packages.
//  2. deploy, on that member, stores them as a release. It has database create the application's
//     database, and build run its build. It asks the leader for one change, and from then on only
//     follows it.
//  3. controller, on the leader, validates the change, journals its steps, and stores the
//     definitions.
//  4. agent, in each daemon, follows the definitions. It pauses the application's requests, has
//     release put the files in place, starts PHP or the service's unit, and lets the requests go
//     on.
//  5. supervisor, in that unit, checks that the machine can run the service, and connects the
//     service to its data. failover picks the one machine that runs it, or copies picks several.
//     compose drives its containers, and forward carries connections to it from each machine.
//  6. The gateways run health checks on the release, and all machines report to the leader.
//     controller then keeps the release, or rolls the change back.
//  7. api/availability works out from the same reports whether the application is served, and
//     whether it survives the loss of a machine. Commands, alerts and the dashboard print that
//     result.
//
// Later, agent runs the application's scheduled jobs, and remote brings its logs and a shell to any
// member. isolation gives all those processes their user and their limits. A restore, a migration,
// a removal or a change of user also touches files. Each is a controller.Procedure, whose steps a
// member completes or undoes. After an upgrade, convert closes what older releases have left open.
//
// # Layers
//
// A package may import only those in the lines above its own. A test keeps that.
//
//	source, database, isolation   files, databases and users on one machine
//	build, compose, release       what is built from the files
//	failover, forward, remote     where a service runs, and how it is reached
//	copies                        which machines run an application at once
//	controller                    changes, on the leader
//	agent                         each machine's reconciliation
//	supervisor                    a service's unit
//	deploy                        the commands
//	convert                       the upgrade of older applications
//
// source is also part of the program for a Mac, so it must not need Linux or the daemon.
// doc/internals/releases.md and doc/internals/failover.md have the exact rules.
package hosting
