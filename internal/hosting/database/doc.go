// Package database runs database servers as services, and gives applications their databases.
//
//	recipe*  sets up and starts PostgreSQL, MariaDB or Redis
//	app*     makes an application's database on such a server, and restores it from a snapshot
package database
