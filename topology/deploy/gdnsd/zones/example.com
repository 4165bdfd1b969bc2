$TTL 3600
@     30 SOA ns ops 1 3600 600 86400 30
@     NS  ns
ns    A   192.0.2.2

; The name that apps start with.
edge  10/5 DYNA geoip!edge

; The names for `public` in the topology file.
hz-1  A   192.0.2.11
hz-2  A   192.0.2.12
cd-1  A   192.0.2.13
cd-2  A   192.0.2.14
