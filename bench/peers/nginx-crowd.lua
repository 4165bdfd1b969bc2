-- Grabs and reservations over Redis, for users with a token. libcrypto verifies each signature.
-- It does less than Downpour: it knows one key and algorithm, so it does not read the token's
-- header; it finds `sub`, `exp` and `qty` by patterns instead of parsing JSON; and it has no
-- revocations, metrics or store. Like most such deployments, it sheds nothing.
local settings = ...
local ffi = require "ffi"
local redis = require "nginx.redis"
local decode = require("ngx.base64").decode_base64url

ffi.cdef [[
void *BIO_new_mem_buf(const char *, int);
void *PEM_read_bio_PUBKEY(void *, void *, void *, void *);
void *EVP_MD_fetch(void *, const char *, const char *);
int EVP_Digest(const char *, size_t, char *, void *, void *, void *);
void *HMAC(void *, const char *, int, const char *, size_t, char *, void *);
void *EVP_PKEY_CTX_new(void *, void *);
int EVP_PKEY_CTX_set_signature_md(void *, void *);
int EVP_PKEY_verify_init(void *);
int EVP_PKEY_verify(void *, const char *, size_t, const char *, size_t);
void *EVP_MD_CTX_new(void);
int EVP_DigestVerifyInit(void *, void *, void *, void *, void *);
int EVP_DigestVerify(void *, const char *, size_t, const char *, size_t);
void ERR_clear_error(void);
]]
local C = ffi.C
local key_text = assert(io.open(settings.key)):read("*a")
local sha256, digest = C.EVP_MD_fetch(nil, "SHA256", nil), ffi.new("char[32]")

local function der_integer(bytes)
    bytes = string.gsub(bytes, "^%z+", "")
    if (string.byte(bytes) or 128) >= 128 then bytes = "\0" .. bytes end
    return "\2" .. string.char(#bytes) .. bytes
end

local function make_verifier(kind)
    if kind == "hs256" then
        return function(text, signature)
            C.HMAC(sha256, key_text, #key_text, text, #text, digest, nil)
            return ffi.string(digest, 32) == signature
        end
    end
    local key = C.PEM_read_bio_PUBKEY(C.BIO_new_mem_buf(key_text, #key_text), nil, nil, nil)
    assert(key ~= nil, "no public key")
    if kind == "eddsa" then
        local context = C.EVP_MD_CTX_new()
        assert(C.EVP_DigestVerifyInit(context, nil, nil, nil, key) == 1)
        return function(text, signature)
            return C.EVP_DigestVerify(context, signature, #signature, text, #text) == 1
        end
    end
    local context = C.EVP_PKEY_CTX_new(key, nil)
    assert(C.EVP_PKEY_verify_init(context) == 1)
    assert(C.EVP_PKEY_CTX_set_signature_md(context, sha256) == 1)
    return function(text, signature)
        if kind == "es256" then
            if #signature ~= 64 then return false end
            local pair = der_integer(string.sub(signature, 1, 32))
                .. der_integer(string.sub(signature, 33))
            signature = "\48" .. string.char(#pair) .. pair
        end
        C.EVP_Digest(text, #text, digest, nil, sha256, nil)
        return C.EVP_PKEY_verify(context, signature, #signature, digest, 32) == 1
    end
end
local verify = make_verifier(settings.kind)

-- The token's user. Without a good token, the request ends here.
local function signed_in_user()
    local text, claims, signature = string.match(
        ngx.var.http_authorization or "", "^Bearer ([^.]+%.([^.]+))%.(.+)$")
    signature = signature and decode(signature)
    if not signature or not verify(text, signature) then
        C.ERR_clear_error()
        return ngx.exit(401)
    end
    claims = decode(claims) or ""
    local user = string.match(claims, '"sub":"(%d+)"')
    local expires = tonumber(string.match(claims, '"exp":(%d+)'))
    if not user or not expires or expires < ngx.time() then return ngx.exit(401) end
    return user
end

-- Requests wait for one of a fixed number of connections, so an overload opens no new ones.
local POOL = {pool_size = 256, backlog = 32768}

local function call(script, ...)
    local client = redis:new()
    client:set_timeout(5000)
    if not client:connect("127.0.0.1", settings.redis_port, POOL) then return ngx.exit(503) end
    local reply = client:evalsha(script, 2, ...)
    if not reply then return ngx.exit(504) end
    client:set_keepalive(60000)
    return reply
end

local function respond(fields, outcome, now)
    local body = '{' .. fields .. ',"now":' .. now
        .. (outcome == "repeat" and ',"replayed":true}' or '}')
    ngx.header["Content-Length"] = #body
    ngx.print(body)
end

local routes = {}

function routes.grab()
    local user, now = signed_in_user(), string.format("%d", ngx.now() * 1000)
    local outcome, claim = unpack(call(settings.grab, "packets", "claims", user, now))
    if outcome == "soldout" then return respond('"outcome":"soldout"', outcome, now) end
    local amount, packet, at = string.match(claim, "^(%d+):(%d+):(%d+)$")
    respond('"outcome":"granted","amount":' .. amount .. ',"packet":' .. packet .. ',"at":' .. at,
        outcome, now)
end

function routes.reserve()
    local user, now = signed_in_user(), string.format("%d", ngx.now() * 1000)
    ngx.req.read_body()
    local quantity = string.match(ngx.req.get_body_data() or "", '"qty":(%d+)')
    local request = ngx.var.http_idempotency_key
    if not quantity or not request then return ngx.exit(400) end
    local outcome, order, expires = unpack(
        call(settings.reserve, "sale", "holds", user, quantity, request))
    if not order then return respond('"outcome":"' .. outcome .. '"', outcome, now) end
    respond('"outcome":"reserved","order":"' .. order .. '","expiresAt":'
        .. string.format("%d", expires), outcome, now)
end

return routes
