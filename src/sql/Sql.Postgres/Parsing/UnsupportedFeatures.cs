namespace Milena.Sql.Postgres.Parsing;

/// <summary>Says what to use in place of the features of PostgreSQL that Milena lacks.</summary>
internal static class UnsupportedFeatures
{
    public const string CopyAdvice = "create a table with a list of columns, and fill it with INSERT … SELECT";

    private const string IndexAdvice =
        "leave out the index: rows are found by their primary key, or by a materialized view grouped by the column";

    private const string TemporaryAdvice = "use WITH in the query, or create a plain table and drop it afterwards";
    private const string AclAdvice = "permissions are the ACLs of the topics: see 'milena acl'";
    private const string UserAdvice = "users are those of the cluster: see 'milena user'";
    private const string MaintenanceAdvice = "leave it out: tables need no such maintenance";

    /// <summary>By the feature's name in the error.</summary>
    private static readonly Dictionary<string, string> AdviceByFeature = new()
    {
        ["CREATE DATABASE"] = "every database name leads to the same tables, so use CREATE SCHEMA",
        ["CREATE EXTENSION"] = "leave it out: built-in functions, such as gen_random_uuid(), need none",
        ["CREATE FUNCTION"] = "use a view, or write a custom function in C#",
        ["CREATE INDEX"] = IndexAdvice,
        ["CREATE UNIQUE"] = "only the primary key is unique",
        ["CREATE SEQUENCE"] = "use a uuid column with DEFAULT gen_random_uuid()",
        ["CREATE TEMP"] = TemporaryAdvice,
        ["CREATE TEMPORARY"] = TemporaryAdvice,
        ["CREATE UNLOGGED"] = "leave out UNLOGGED",
        ["CREATE TRIGGER"] = "a materialized view follows the changes of a table",
        ["CREATE ROLE"] = UserAdvice,
        ["CREATE USER"] = UserAdvice,
        ["an enum"] = "use text with CHECK (column IN (…))",
        ["GRANT"] = AclAdvice,
        ["REVOKE"] = AclAdvice,
        ["VACUUM"] = MaintenanceAdvice,
        ["ANALYZE"] = MaintenanceAdvice,
        ["MERGE"] = "use INSERT … ON CONFLICT",
        ["LISTEN"] = "follow changes with COPY (SELECT … EMIT CHANGES) TO STDOUT",
        ["SELECT INTO"] = CopyAdvice,
        ["LIKE in CREATE TABLE"] = "list the columns",
        ["locking rows with FOR"] = "leave out the clause, use the isolation level SERIALIZABLE, and retry on 40001",
        ["COPY to a file or program of the server"] = @"use \copy",
    };

    public static string Describe(string feature) => AdviceByFeature.TryGetValue(feature, out var advice)
        ? $"{feature} is not supported; {advice}"
        : $"{feature} is not supported";
}
