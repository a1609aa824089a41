# shellcheck shell=bash
# Machines made of the Debian in $work/debian, which has neither Go nor a checkout. For scripts in a mount namespace of their own.

# new_root NAME: makes a root file system at $roots/NAME.
new_root() {
  mkdir "$roots/$1"{,.upper,.work}
  mount -t overlay overlay -o "lowerdir=$work/debian,upperdir=$roots/$1.upper,workdir=$roots/$1.work" "$roots/$1"
  mount --rbind /dev "$roots/$1/dev"
  mount -t proc proc "$roots/$1/proc"
}

work=$1
roots=$(mktemp -d -p "$work")
# shellcheck disable=SC2034 # for those who read this file
as_root=(env -i PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin HOME=/root)
