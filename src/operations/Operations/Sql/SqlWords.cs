namespace Milena.Operations.Sql;

/// <summary>The SQL keywords.</summary>
public static class SqlWords
{
    /// <summary>The keywords and phrases that are offered while a user types.</summary>
    public static IReadOnlyList<string> Phrases { get; } =
    [
        "AND", "ARRAY", "AS SELECT", "BETWEEN", "BIGINT", "BOOLEAN", "BYTES", "CASE", "CAST", "CREATE OR REPLACE",
        "CREATE SINK CONNECTOR",
        "CREATE SOURCE CONNECTOR", "CREATE STREAM", "CREATE TABLE", "DATE", "DECIMAL",
        "DEFINE", "DESCRIBE", "DESCRIBE FUNCTION", "DOUBLE", "DROP CONNECTOR", "DROP STREAM", "DROP TABLE", "ELSE",
        "EMIT CHANGES", "EMIT FINAL",
        "END", "EXPLAIN", "EXTENDED", "FROM", "FULL OUTER JOIN", "GRACE PERIOD",
        "GROUP BY", "HAVING", "HOPPING", "IF EXISTS", "IF NOT EXISTS", "IN", "INNER JOIN", "INSERT INTO", "INTEGER",
        "IS NOT NULL", "IS NULL",
        "KAFKA_TOPIC", "KEY", "KEY_FORMAT", "LEFT JOIN", "LIKE", "LIMIT", "MAP", "NOT",
        "NULL", "ON", "OR", "PARTITION BY", "PARTITIONS", "PRIMARY KEY", "PRINT", "REPLICAS", "SELECT", "SESSION",
        "SET", "SHOW CONNECTORS",
        "SHOW FUNCTIONS", "SHOW PROPERTIES", "SHOW QUERIES", "SHOW STREAMS", "SHOW TABLES",
        "SHOW TOPICS", "SHOW VARIABLES", "SIZE", "STRING", "STRUCT", "TERMINATE", "THEN", "TIME", "TIMESTAMP",
        "TUMBLING", "UNDEFINE", "UNSET",
        "VALUES", "VALUE_FORMAT", "WHEN", "WHERE", "WINDOW", "WITH", "WITHIN",
    ];
}
