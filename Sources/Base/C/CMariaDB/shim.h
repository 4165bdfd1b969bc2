#pragma once
#include <stddef.h>
#include <mysql.h>
#include <errmsg.h>
#include <mysqld_error.h>

/// Sends COM_STMT_BULK_EXECUTE with what follows its first byte, and reads the answer.
/// Returns 0, or else `mysql_errno` tells.
static inline int downpour_bulk_execute(MYSQL *mysql, const void *bytes, size_t count) {
    return mysql->methods->db_command(mysql, COM_STMT_BULK_EXECUTE, bytes, count, 1, NULL)
        || mysql_read_query_result(mysql);
}
