# Everything that samples/quickstart.sh and tests/run.sh need, for any Linux and without root. See docs/operations/installing.md.
name: quorate
channels:
  - conda-forge
  - nodefaults
dependencies:
  # Tools
  - gxx>=16
  - binutils
  - cmake>=4.4
  - ninja
  - make
  - ccache
  - pkg-config
  - curl
  - nodejs>=26
  - python>=3.11
  - procps-ng
  # Libraries
  - benchmark
  - cli11
  - doctest
  - libboost-devel
  - libnghttp2
  - libprotobuf
  - libsodium
  - libxcrypt
  - nlohmann_json
  - openssl
  - prometheus-cpp
  - rocksdb
  - simdjson
  - spdlog
  - uriparser
  - yaml-cpp
  - zlib
