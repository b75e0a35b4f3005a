"""Taking the lock and reading are one script, too, and each holder gets a number that counts on."""

import random
import time

import redis

TAKE = """
if redis.call('EXISTS', KEYS[1]) == 1 then return false end
local turn = redis.call('INCR', KEYS[3])
redis.call('SET', KEYS[1], turn, 'PX', ARGV[1])
return {tostring(turn), redis.call('GET', KEYS[2]) or ''}
"""

PUT = """
if redis.call('GET', KEYS[1]) == ARGV[1] then
  redis.call('SET', KEYS[2], ARGV[2])
  return redis.call('DEL', KEYS[1])
end
return 0
"""


def update(store_url, change, ttl_ms):
    with redis.Redis.from_url(store_url, decode_responses=True) as store:
        take, put = store.register_script(TAKE), store.register_script(PUT)
        done = False
        while not done:
            taken = take(keys=["lock", "document", "lock:turns"], args=[ttl_ms])
            if taken is None:
                time.sleep(random.uniform(0.002, 0.02))
                continue
            turn, before = taken
            done = put(keys=["lock", "document"], args=[turn, change(before)]) == 1
