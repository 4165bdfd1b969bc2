-- One transfer for each request id, which is remembered for 24 hours.
-- KEYS[1] the payer's balance, KEYS[2] the payee's, ARGV[1] fen, ARGV[2] request id
-- KEYS[3], if given, a stream that gets each transfer, with any further ARGV as more fields
local request = KEYS[1] .. ':' .. ARGV[2]
local found = redis.call('MGET', KEYS[1], request)
local balance = tonumber(found[1] or 0)
if found[2] then return {'repeat', balance} end
if balance < tonumber(ARGV[1]) then return {'insufficient', balance} end
redis.call('SET', request, 1, 'EX', 86400)
redis.call('INCRBY', KEYS[2], ARGV[1])
if KEYS[3] then
    redis.call('XADD', KEYS[3], '*', 'from', KEYS[1], 'to', KEYS[2], 'fen', ARGV[1], 'id', ARGV[2],
        unpack(ARGV, 3))
end
return {'transferred', redis.call('DECRBY', KEYS[1], ARGV[1])}
