using Milena.Sql.Parsing;
using Milena.Sql.Postgres.Parsing;
using static Milena.Sql.Server.Postgres.PgStatement;

namespace Milena.Sql.Server.Postgres;

/// <summary>LOCK, the ends of transactions, and the forms of SET that have keywords of their own.</summary>
internal sealed partial class StatementReader
{
    /// <summary>A session keeps this much of its last statement's text, outside of the memory budget.</summary>
    private const int MaxRetainedTextLength = 16_384;

    /// <remarks>
    /// Milena has no locks. It accepts the three modes that SELECT and INSERT take by themselves in PostgreSQL: those
    /// exclude only the other modes, which no session can get here.
    /// </remarks>
    private LockTables ReadLock()
    {
        SkipOptional("TABLE");
        var tables = ReadSeparated(() =>
        {
            SkipOptional("ONLY");
            var table = ReadRelationName();
            SkipOptional("*");
            var schema = table.Schema is null ? "" : PgNames.QuoteIfNeeded(table.Schema) + ".";
            return new Pull(ParseSelect($"TABLE {schema}{PgNames.QuoteIfNeeded(table.Name)}"));
        });
        if (!TryTake("IN") || !TryTakeWeakLockMode())
        {
            throw CreateError(
                SqlError.FeatureNotSupported,
                "a lock that keeps other sessions out is not supported; LOCK takes only ACCESS SHARE, ROW SHARE and ROW EXCLUSIVE");
        }

        Expect("MODE");
        SkipOptional("NOWAIT");
        return new LockTables(tables);
    }

    private bool TryTakeWeakLockMode() =>
        TryTake("ACCESS", "SHARE") || TryTake("ROW", "SHARE") || TryTake("ROW", "EXCLUSIVE");

    private Finish ReadFinish(bool commits)
    {
        if (Current.Is("PREPARED"))
        {
            throw CreateUnsupportedError("a two-phase commit");
        }

        return new Finish(commits) { Chains = !TryTake("AND", "NO", "CHAIN") && TryTake("AND", "CHAIN") };
    }

    /// <summary>
    /// The only constraints are primary keys, where a new row replaces the old one. So there is no check to defer.
    /// </summary>
    private Nothing ReadSetConstraints()
    {
        if (!TryTake("ALL"))
        {
            ReadSeparated(ReadRelationName);
        }

        ExpectOneOf("DEFERRED", "IMMEDIATE");
        return new Nothing("SET CONSTRAINTS");
    }

    /// <summary>Reads <c>INTERVAL '+02:00' HOUR TO MINUTE</c> as the text that the setting takes for it.</summary>
    private string ReadZoneOffset()
    {
        if (ParseExpression() is not Cast { Value: Literal { Value: string offset } })
        {
            throw Wrong();
        }

        return $"interval '{offset}'";
    }
}
