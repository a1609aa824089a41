// Package minio sends the same requests to the gateway and to a real MinIO, and compares the
// answers. It also runs the commands of doc/access/s3.md. `make suite NAME=minio` runs it.
package minio
