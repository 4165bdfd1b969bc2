#pragma once
#include <curl/curl.h>
#include <string.h>

// Swift cannot call variadic C functions, so each type of option has a wrapper.
typedef size_t (*downpour_curl_callback)(char *, size_t, size_t, void *);

static inline CURLcode downpour_curl_set_long(CURL *curl, CURLoption option, long value) {
    return curl_easy_setopt(curl, option, value);
}

static inline CURLcode downpour_curl_set_pointer(CURL *curl, CURLoption option, const void *value) {
    return curl_easy_setopt(curl, option, value);
}

static inline CURLcode downpour_curl_set_callback(
    CURL *curl, CURLoption option, downpour_curl_callback value) {
    return curl_easy_setopt(curl, option, value);
}

static inline long downpour_curl_status(CURL *curl) {
    long status = 0;
    curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &status);
    return status;
}

static inline CURLMcode downpour_curl_multi_set_long(CURLM *multi, CURLMoption option, long value) {
    return curl_multi_setopt(multi, option, value);
}

// The functions below hide the differences between libcurl 7.81, as in Ubuntu 22.04, and later ones.

// Allows only "http,https", or only "smtp,smtps".
static inline void downpour_curl_set_protocols(CURL *curl, const char *names) {
#if CURL_AT_LEAST_VERSION(7, 85, 0)
    curl_easy_setopt(curl, CURLOPT_PROTOCOLS_STR, names);
#else
    long allowed = 0;
    if (strcmp(names, "http,https") == 0) allowed = CURLPROTO_HTTP | CURLPROTO_HTTPS;
    if (strcmp(names, "smtp,smtps") == 0) allowed = CURLPROTO_SMTP | CURLPROTO_SMTPS;
    curl_easy_setopt(curl, CURLOPT_PROTOCOLS, allowed);
#endif
}

static inline void downpour_curl_set_quick_exit(CURL *curl) {
#if CURL_AT_LEAST_VERSION(7, 87, 0)
    curl_easy_setopt(curl, CURLOPT_QUICK_EXIT, 1L);
#endif
}

static inline void downpour_curl_set_ca_cache_seconds(CURL *curl, long seconds) {
#if CURL_AT_LEAST_VERSION(7, 87, 0)
    curl_easy_setopt(curl, CURLOPT_CA_CACHE_TIMEOUT, seconds);
#endif
}

// This constant is an enum in older headers and a macro in newer ones, so its type in Swift differs.
static inline long downpour_curl_use_ssl_all(void) { return CURLUSESSL_ALL; }
