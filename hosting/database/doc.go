// Package database runs database servers as services, and gives applications their databases.
//
//	recipe*  sets up and starts PostgreSQL, MariaDB or Redis
//	app*     makes an application's database on such a server, limits it, loads and restores it
//	dump*    reads other tools' dumps, and drops or translates what cannot be loaded here
//	upgrade* brings a stopped server's data to the next version
package database
