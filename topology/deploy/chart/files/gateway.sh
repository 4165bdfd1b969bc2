#!/bin/sh
# Runs nginx, and reloads it whenever the list of nodes or its certificate has changed.
state() { cat /run/lists/nginx-nodes.conf /run/tls/tls.crt /run/tls/tls.key 2>/dev/null | sha256sum; }

trap 'exit 0' TERM QUIT
until [ -e /run/lists/nginx-nodes.conf ]; do sleep 1; done
loaded=$(state)
while sleep 1; do
    present=$(state)
    # The signal would end an nginx that has not written its file yet.
    if [ "$present" != "$loaded" ] && [ -s /tmp/nginx.pid ]; then
        loaded=$present
        kill -HUP $$
    fi
done &
rm -f /tmp/nginx.pid
exec nginx -e stderr -c /etc/downpour/nginx.conf -g 'daemon off;'
