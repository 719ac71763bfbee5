# The tools of the nightly tier and of releases that Debian 12 lacks: micromamba create --file .ci/tools.yml
name: tandem-tools
channels: [conda-forge]
dependencies:
  - actionlint
  - cargo-deny
  - etcd
  - go-nocgo=1.26
  - kubernetes-client
  - kubernetes-helm=4
  - kubernetes-server
  - seaweedfs
  - syft
