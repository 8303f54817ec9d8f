namespace Milena.Client.Sql;

/// <summary>The syntax and meaning of the statements that a client sends.</summary>
public enum SqlDialect
{
    /// <summary>ksqlDB's dialect, which every server takes.</summary>
    Ksql,

    /// <summary>PostgreSQL's dialect, as in psql. Only Milena takes it.</summary>
    Postgres,
}
