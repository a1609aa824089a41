// Package spec runs a colony's sites, services and applications. This package has their records:
// the definitions in the registry, and what each machine reports of them. The packages below it do
// the work.
//
// # The way of a deploy
//
//  1. source, on a person's machine, lists the directory's files. It sends those that the colony
//     lacks to a member. If the person agrees, deploy/supply first installs the packages.
//  2. rollout, on that member, stores them as a release, and has database make the application's
//     database. It asks the leader for one change, and from then on only follows it.
//  3. changes, on the leader, checks the change, journals its steps, and stores the definitions.
//  4. agent, in each daemon, follows the definitions. It closes the application's gate, has release
//     put the files in place, starts PHP or the service's unit, and opens the gate again.
//  5. standby, in that unit, checks that the machine can run the service, and leads the service to
//     its data. failover picks the one machine that runs it, compose drives its containers, and
//     forward carries connections to it from each machine.
//  6. The gateways probe the release, and all machines report to the leader. changes then keeps the
//     release, or takes the change back.
//  7. availability judges from the same reports whether the application is served, and whether it
//     survives the loss of a machine. Commands, alerts and the dashboard print that verdict.
//
// Later, agent runs the application's jobs, and remote brings its logs and a shell to any member.
// envelope says how all those processes run.
// A restore, a migration, a removal or a change of user also touches files. Each is a
// controller.Procedure, whose steps a member takes to their end or undoes.
// After an upgrade, convert closes what older releases have left open.
//
// # Imports
//
// Each package imports only those before it:
//
//	hosting, availability, source,
//	envelope,
//	compose, database, forward, failover, remote, release, changes, agent, standby, rollout,
//	convert
//
// The first three are also part of the gateway or of the program for a Mac, so they must not need
// Linux or the daemon.
package spec
