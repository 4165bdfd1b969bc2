// Prints users' tokens, one a line and all of one length.
//
//     sign hs256|es256|rs256|eddsa KEY FIRST COUNT
//
// KEY is a file: the secret itself for hs256, and otherwise a private key in PEM. All ES256
// signatures of a run share their nonce. That makes signing much faster and leaves the cost of
// verifying as it is, but two such tokens reveal the key. Use a throwaway key.

#include "base.h"

#include <openssl/ec.h>
#include <openssl/hmac.h>
#include <openssl/pem.h>
#include <openssl/sha.h>

typedef size_t signer(const unsigned char *text, size_t length, unsigned char *signature);

static char secret[256];
static EVP_PKEY *key;

static size_t encode(unsigned char *text, const void *bytes, size_t count) {
    size_t length = (size_t)EVP_EncodeBlock(text, bytes, (int)count);
    while (text[length - 1] == '=') length--;
    for (size_t at = 0; at < length; at++)
        text[at] = text[at] == '+' ? '-' : text[at] == '/' ? '_' : text[at];
    return length;
}

static size_t sign_hmac(const unsigned char *text, size_t length, unsigned char *signature) {
    if (!HMAC(EVP_sha256(), secret, (int)strlen(secret), text, length, signature, NULL))
        fail("HMAC failed");
    return SHA256_DIGEST_LENGTH;
}

static size_t sign_ecdsa(const unsigned char *text, size_t length, unsigned char *signature) {
    static EC_KEY *pair;
    static BIGNUM *inverse, *point;
    if (!pair && !((pair = EVP_PKEY_get1_EC_KEY(key)) &&
                   ECDSA_sign_setup(pair, NULL, &inverse, &point)))
        fail("es256 needs a P-256 key");
    unsigned char digest[SHA256_DIGEST_LENGTH];
    ECDSA_SIG *made =
        ECDSA_do_sign_ex(SHA256(text, length, digest), sizeof digest, inverse, point, pair);
    if (!made) fail("ECDSA failed");
    BN_bn2binpad(ECDSA_SIG_get0_r(made), signature, 32);
    BN_bn2binpad(ECDSA_SIG_get0_s(made), signature + 32, 32);
    ECDSA_SIG_free(made);
    return 64;
}

static size_t sign_other(const unsigned char *text, size_t length, unsigned char *signature) {
    size_t size = 512;
    const EVP_MD *digest = EVP_PKEY_id(key) == EVP_PKEY_RSA ? EVP_sha256() : NULL;
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    if (EVP_DigestSignInit(context, NULL, digest, NULL, key) != 1 ||
        EVP_DigestSign(context, signature, &size, text, length) != 1)
        fail("signing failed");
    EVP_MD_CTX_free(context);
    return size;
}

static const struct {
    const char *name, *header;
    signer *sign;
} KINDS[] = {
    {"hs256", "{\"alg\":\"HS256\",\"typ\":\"JWT\"}", sign_hmac},
    {"es256", "{\"alg\":\"ES256\",\"typ\":\"JWT\"}", sign_ecdsa},
    {"rs256", "{\"alg\":\"RS256\",\"typ\":\"JWT\"}", sign_other},
    {"eddsa", "{\"alg\":\"EdDSA\",\"typ\":\"JWT\"}", sign_other},
};

int main(int argc, char **argv) {
    if (argc != 5) fail("usage: sign hs256|es256|rs256|eddsa KEY FIRST COUNT");
    size_t kind = 0;
    while (strcmp(KINDS[kind].name, argv[1]))
        if (++kind == sizeof KINDS / sizeof *KINDS) fail("no such kind of token: %s", argv[1]);
    FILE *file = fopen(argv[2], "r");
    if (!file) fail("%s: %s", argv[2], strerror(errno));
    if (KINDS[kind].sign == sign_hmac ? !fgets(secret, sizeof secret, file)
                                      : !(key = PEM_read_PrivateKey(file, NULL, NULL, NULL)))
        fail("%s holds no key", argv[2]);

    unsigned char token[1024], signature[512];
    size_t head = encode(token, KINDS[kind].header, strlen(KINDS[kind].header));
    token[head++] = '.';
    uint64_t first = strtoull(argv[3], NULL, 10), count = strtoull(argv[4], NULL, 10);
    for (uint64_t number = first; number < first + count; number++) {
        // A bijection, so users are distinct and come in no order. Each has ten digits.
        unsigned long long user = 1000000000ull + (uint32_t)(number * 2654435761u);
        char claims[64];
        int size = snprintf(claims, sizeof claims, "{\"sub\":\"%llu\",\"exp\":4294967296}", user);
        size_t length = head + encode(token + head, claims, (size_t)size);
        size_t signature_length = KINDS[kind].sign(token, length, signature);
        token[length++] = '.';
        length += encode(token + length, signature, signature_length);
        token[length++] = '\n';
        if (fwrite(token, length, 1, stdout) != 1) fail("write: %s", strerror(errno));
    }
    return fflush(stdout) != 0;
}
