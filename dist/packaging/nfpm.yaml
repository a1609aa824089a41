# A package, made by release.sh in a directory with its files. Installing it starts nothing.
# A line that begins with # and the name of a package is for that one.
name: "@NAME@"
arch: "@ARCH@"
version: "@VERSION@"
prerelease: "@PRERELEASE@"
version_metadata: "@METADATA@"
section: net
priority: optional
maintainer: Honeyant <@REPOSITORY@>
vendor: Honeyant
homepage: "@REPOSITORY@"
license: Apache-2.0
description: "@DESCRIPTION@"
mtime: "@TIME@"
contents:
  - {src: bin/*, dst: /usr/bin/, file_info: {mode: 0755}}
  - {src: man/*, dst: /usr/share/man/man1/}
  - {dst: /usr/share/doc/@NAME@, type: dir, packager: rpm, file_info: {mode: 0755}}
  - {src: doc/*, dst: /usr/share/doc/@NAME@/}
  - {src: bash/*, dst: /usr/share/bash-completion/completions/}
  - {src: fish/*, dst: /usr/share/fish/vendor_completions.d/}
  - {src: zsh/*, dst: /usr/share/zsh/vendor-completions/, packager: deb}
  - {src: zsh/*, dst: /usr/share/zsh/site-functions/, packager: rpm}
  - {src: zsh/*, dst: /usr/share/zsh/site-functions/, packager: apk}
  - {src: systemd/*, dst: /usr/lib/systemd/system/, packager: deb}
  - {src: systemd/*, dst: /usr/lib/systemd/system/, packager: rpm}
#honeyant  - {src: honeyant-holder.conf, dst: /usr/lib/systemd/system/honeyant-holder-.service.d/honeyant.conf, packager: deb}
#honeyant  - {src: honeyant-holder.conf, dst: /usr/lib/systemd/system/honeyant-holder-.service.d/honeyant.conf, packager: rpm}
#honeyant  - {src: needrestart.conf, dst: /etc/needrestart/conf.d/honeyant.conf, packager: deb}
#honeyant  - {src: needrestart.conf, dst: /etc/needrestart/conf.d/honeyant.conf, packager: rpm}
  - {src: openrc/*, dst: /etc/init.d/, packager: apk, file_info: {mode: 0755}}
scripts:
  postinstall: after-install.sh
  preremove: before-remove.sh
apk:
  scripts:
    postupgrade: after-install.sh
