# A million viewers of one room on 50 nodes of one event loop each.
# simulator/Simulator/Domains/Rooms/README.md states the model.
kind: room
name: room-1m-50
nodes: 50
viewers: 1000000
join: 10s
show: 10s
events-per-second: 2
chat-per-second: 20
write: 6800ns
p99: 1s
