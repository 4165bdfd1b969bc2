# A short live show for `downpour load`: 2,000 viewers arrive, grab a funded rain, enter a lucky bag
# and buy. It creates play money, so use a test cluster.
kind: show
name: evening
viewers: 2000
join: 8s
duration: 35s

# The first five lines are the default mix.
mix:
  room.like: {share: 30%, every: 2s}
  chat: {share: 5%, every: 20s}
  gift.send: {share: 3%, every: 10s}
  gift.top: {share: 2%, every: 1s}
  rain.top: {share: 10%, every: 2s}
  stock.info: {share: 20%, every: 2s, from: 22s}

pools:
  # From 20,000 packets on, each viewer's own node decides a grab.
  - name: rain
    kind: rain
    opens: 12s
    packets: 20k
    amount: 20000.00 CNY
    funded: true
    share: 90%
    limit: 3
    taps: 3
  - name: bag
    kind: rain
    opens: 17s
    draw: 5s
    packets: 20
    amount: 888.00 CNY
    funded: true
    share: 50%
  - name: tea-set
    kind: sale
    opens: 26s
    units: 200
    price: 199.00 CNY
    share: 30%
    payments: {share: 80%, after: 3s}

slo:
  p99: 1s
  unserved: 1%
