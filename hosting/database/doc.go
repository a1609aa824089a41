// Package database runs database servers as services, and gives applications their databases.
//
//	recipe*  sets up and starts PostgreSQL, MariaDB or Redis
//	app*     makes an application's database on such a server, limits it, loads and restores it
//	dump*    reads other tools' dumps, and drops or translates what cannot be loaded here
//	upgrade* brings a stopped server's data to the next version
//
// A recipe's command runs as the database's user, on the machine that owns its directory. It builds
// the database in data.new, renames that when it is durable, and becomes the server. recipe.json
// notes the version, the processor and which password was set.
//
// A Client sends each step to the machine of the server. A restore dumps one database from a
// scratch server on a copy of the snapshot. PostgreSQL then swaps two databases in one commit.
// MariaDB locks the user out and loads NAME.loading. Without that lock in the server, such a file
// is stale and is removed.
package database
